using Milena.Client;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class OffsetTopicReplayTests
{
    [Fact]
    public void Offsets_come_back_with_the_types_that_their_source_gave_them()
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
