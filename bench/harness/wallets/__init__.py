"""The parts of bench/wallets. bench/README.md describes their method."""
