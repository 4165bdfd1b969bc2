"""The parts of bench/year."""
