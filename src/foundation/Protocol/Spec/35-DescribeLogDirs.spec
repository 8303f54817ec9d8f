api 35 DescribeLogDirs 1-5 flexible 2+

request
  Topics []DescribableLogDirTopic 0+ null 0+                  # the topics wanted, null for all
    Topic string 0+                                           # the topic
    Partitions []int32 0+                                     # the partitions wanted, from 0

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 3+ ignorable                                # what went wrong, 0 for nothing
  Results []DescribeLogDirsResult 0+                          # one entry a thing asked for
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    LogDir string 0+                                          # the log directory, an absolute path
    Topics []DescribeLogDirsTopic 0+                          # one entry a topic
      Name string 0+                                          # the topic
      Partitions []DescribeLogDirsPartition 0+                # one entry a partition
        PartitionIndex int32 0+                               # the partition, from 0
        PartitionSize int64 0+                                # the bytes of the partition's segments
        OffsetLag int64 0+  # how far the log's end is behind the high watermark, or a replica that moves in behind the present one; never below 0
        IsFutureKey bool 0+                                   # whether the replica is still being moved into this directory
    TotalBytes int64 4+ = -1 ignorable                        # the size of the volume in bytes, -1 where unknown
    UsableBytes int64 4+ = -1 ignorable                       # the bytes free on the volume, -1 where unknown
    IsCordoned bool 5+ = false ignorable                      # whether the directory takes no new partitions
