"""Write the results as tables, web pages and files for a learning management system."""
