namespace Milena.Client.Tests.Administration;

public sealed class TopicCopiesTests
{
    [Theory]
    [InlineData(2, "3", 2, null, "3")]
    [InlineData(2, "3", 5, null, "3")]
    [InlineData(5, "3", 5, null, "5")]
    [InlineData(5, null, 3, null, "5")]
    [InlineData(2, null, 3, 2, null)]
    [InlineData(2, "0", 3, 2, null)]
    [InlineData(1, null, 3, null, null)]
    public void A_copy_gets_the_replicas_that_its_original_has_or_is_to_gain(
        int replicas, string? target, int brokers, int? expectedFactor, string? expectedTarget)
    {
        var original = new Dictionary<string, string> { ["milena.note"] = "not copied" };
        if (target is not null)
        {
            original[TopicCopies.TargetSetting] = target;
        }

        var copy = TopicCopies.Define(new NewTopic("copy"), replicas, original, brokers);

        Assert.Equal((expectedFactor, expectedTarget), (copy.ReplicationFactor, copy.Configs!.Values.SingleOrDefault()));
    }
}
