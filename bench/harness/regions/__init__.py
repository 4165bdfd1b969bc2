"""The parts of bench/regions."""
