api 8 OffsetCommit 2-10 flexible 8+

request
  GroupId string 0+                                           # the consumer group
  GenerationIdOrMemberEpoch int32 1+ = -1 ignorable  # the generation of a classic group or the epoch of a newer group's member; negative for a commit from outside the group
  MemberId string 1+ ignorable                                # the member, as the coordinator named it
  GroupInstanceId string 7+ null 7+ = null                    # the name of a static member, null for a dynamic one (KIP-345)
  RetentionTimeMs int64 2-4 = -1 ignorable  # how long to keep the offset, in ms; -1, which brokers take today, for their own setting
  Topics []OffsetCommitRequestTopic 0+                        # one entry a topic
    Name string 0-9 ignorable                                 # the topic
    TopicId uuid 10+ ignorable                                # the topic by id, all zero where it is named instead
    Partitions []OffsetCommitRequestPartition 0+              # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      CommittedOffset int64 0+                                # the next offset the group will read
      CommittedLeaderEpoch int32 6+ = -1 ignorable            # the leader epoch of the last record read, -1 where unknown
      CommittedMetadata string 0+ null 0+                     # a note the client keeps with the offset, null for none

response
  ThrottleTimeMs int32 3+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Topics []OffsetCommitResponseTopic 0+                       # one entry a topic
    Name string 0-9 ignorable                                 # the topic
    TopicId uuid 10+ ignorable                                # the topic by id, all zero where it is named instead
    Partitions []OffsetCommitResponsePartition 0+             # one entry a partition
      PartitionIndex int32 0+                                 # the partition, from 0
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
