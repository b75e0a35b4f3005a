"""Load the plugin, which a clone does not register."""


def pytest_configure(config):
    config.pluginmanager.import_plugin("pytest_labsupport")
