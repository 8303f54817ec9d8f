using Milena.Client;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class OffsetTopicReplayTests
{
    [Fact]
    public void Offset_values_keep_their_types_after_a_replay()
    {
        var replay = new OffsetReplay();
        var partition = new Dictionary<string, object?> { ["table"] = "orders" };
        var offset = new Dictionary<string, object?>
        {
            ["fraction"] = 5.0,
            ["small"] = 1E-20,
            ["whole"] = 5L,
            ["text"] = "5",
            ["flag"] = true,
            ["none"] = null
        };
        var (key, value) = replay.CreateRecord("shop", partition, offset);

        replay.Apply(new ConsumedRecord<string, byte[]>("connect-offsets", 0, 0, default, key, value, []));

        Assert.Equal(offset.OrderBy(pair => pair.Key), replay.Find("shop", partition)!.OrderBy(pair => pair.Key));
    }
}
