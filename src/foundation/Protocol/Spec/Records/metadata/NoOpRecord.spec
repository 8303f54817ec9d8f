record 20 NoOpRecord 0 flexible 0+
