record 8 ConsumerGroupCurrentMemberAssignmentKey 0 flexible none
  GroupId string 0                                            # the consumer group
  MemberId string 0                                           # the member, as the coordinator named it
