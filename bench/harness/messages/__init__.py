"""The rows of bench/messages. bench/Rooms/README.md describes their method."""
