record 1005 MirroredTopicRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic's id here
  Name string 0+                                              # the topic
  Mirror string 0+                                            # its mirror
  SourceTopicId uuid 0+                                       # its id at the source, zero where that has no ids
  State int8 0+                                               # a MirrorState
  Epoch int32 0+                                              # grows by one with each change of the state
  SinceMs int64 0+                                            # when the state began, in ms since 1970
  IsForced bool 0+                                            # whether its cutover does not ask the source
  IsPaused bool 0+                                            # whether the topic itself is paused
  Note string 0+ null 0+ = null                               # what people should know about the state, null for nothing
  SwitchOffsets []int64 0+                                    # the end offsets at the last cutover, by partition
  Progress bytes 0+                                           # a MirrorTopicProgress
