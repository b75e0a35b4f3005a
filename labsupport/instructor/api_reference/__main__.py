"""Write the API reference to the docs folder."""

from labsupport import locations
from labsupport.instructor.api_reference import pages

if __name__ == "__main__":
    pages.write(locations.COURSE / "docs")
    print(f"wrote docs/{pages.INDEX} and the pages in docs/{pages.FOLDER}/")
