record 1014 AwaitedSurvivorRecord 0 flexible 0+
  BrokerId int32 0+                                           # a survivor of a forced recovery
  IsAwaited bool 0+                                           # false once it has been unfenced, or is gone
