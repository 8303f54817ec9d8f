using Milena.Broker.Sharing;
using Milena.Broker.Tests.Coordinators.Groups.Consumer;
using Milena.Metadata.Image;

namespace Milena.Broker.Tests.Replication.Sharing;

public sealed class ShareGroupDefaultsTests
{
    [Fact]
    public void A_group_without_settings_reads_the_committed_records_from_the_beginning()
    {
        Assert.Equal("earliest", ShareGroupSettings.OffsetResetOf(MetadataImage.Empty, "workers"));
        Assert.True(ShareGroupSettings.SeesOnlyCommitted(MetadataImage.Empty, "workers"));
    }

    /// <param name="expected">The topics, with a plus if they get whole records.</param>
    [Theory]
    [InlineData("jobs", null, null, true, "dlq.share.jobs+")]
    [InlineData("jobs", null, "false", false, "dlq.share.jobs")]
    [InlineData("jobs", "", null, true, "")]
    [InlineData("jobs", "dlq.own", null, false, "dlq.own+")]
    [InlineData("jobs", "dlq.own", null, true, "dlq.own dlq.share.jobs+")]
    [InlineData("jobs", "dlq.own", "true", true, "dlq.own+")]
    [InlineData("dlq.own", "dlq.own", null, false, "")]
    [InlineData("dlq.share.jobs", null, null, false, "")]
    public void Dead_letters_neither_leak_nor_loop(
        string source, string? namedTopic, string? copies, bool hasAcls, string expected)
    {
        var image = MetadataImage.Empty;
        if (namedTopic is not null)
        {
            image = image.WithGroupSetting("workers", DeadLetterTarget.TopicSetting, namedTopic);
        }

        if (copies is not null)
        {
            image = image.WithGroupSetting("workers", DeadLetterTarget.CopySetting, copies);
        }

        var targets = DeadLetterTarget.ListFor(image, "workers", source, hasAcls);

        Assert.Equal(expected, string.Join(' ', targets.Select(to => to.Topic + (to.CopiesRecords ? "+" : ""))));
    }
}
