"""Folders that are shipped with the package."""

from adapters.package_data import shared_folder

__all__ = ["shared_folder"]
