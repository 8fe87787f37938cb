"""What the tasks of day2/ do. They use the components, which do not know them."""
