data ProducerSnapshot 1 flexible none
  Crc uint32 1                                                # CRC-32C of everything behind it
  ProducerEntries []ProducerEntry 1                           # one entry a producer
    ProducerId int64 1                                        # the idempotent producer
    Epoch int16 1                                             # the producer's epoch, -1 for none
    LastSequence int32 1                                      # the sequence of its last record, -1 for none
    LastOffset int64 1                                        # the offset of its last record, -1 for none
    OffsetDelta int32 1                                       # how many offsets the producer's last batch spans, less one
    Timestamp int64 1                                         # the largest timestamp of its last batch, UTC ms since 1970; -1 for none
    CoordinatorEpoch int32 1                                  # the epoch of the coordinator that wrote the producer's last marker, -1 for none
    CurrentTxnFirstOffset int64 1                             # the first offset of its open transaction, -1 for none
