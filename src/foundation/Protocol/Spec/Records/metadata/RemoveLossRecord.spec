record 1001 RemoveLossRecord 0 flexible 0+
  LossId int64 0+                                             # the loss that is acknowledged or merged
