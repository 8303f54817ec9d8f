data EndTxnMarker 0 flexible none
  CoordinatorEpoch int32 0+  # the epoch of the transaction coordinator that ends the transaction; markers of lower ones are refused
