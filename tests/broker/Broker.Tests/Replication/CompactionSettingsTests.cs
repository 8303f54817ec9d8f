using Milena.Replication;
using Milena.Settings;


namespace Milena.Broker.Tests.Replication;

public sealed class CompactionSettingsTests
{
    [Theory]
    [InlineData("log.cleaner.backoff.ms", "9223372036854775807")]
    [InlineData("log.cleaner.threads", "2147483647")]
    [InlineData("log.cleaner.dedupe.buffer.size", "-5")]
    [InlineData("log.cleaner.io.buffer.size", "0")]
    [InlineData("log.cleaner.io.buffer.load.factor", "0")]
    [InlineData("log.cleaner.io.buffer.load.factor", "NaN")]
    public void Any_value_that_a_setting_may_have_is_one_that_a_cleaner_can_work_with(string name, string value)
    {
        Assert.Null(SettingTable.Broker.Find(name)!.Check(value));
        var settings = LogCompaction.ParseCleanerSettings(
            asked => asked == name ? value : SettingTable.Broker.Find(asked)!.Default!);
        Assert.InRange(settings.Backoff.TotalMilliseconds, 0, int.MaxValue);
        Assert.InRange(settings.Threads, 1, 64);
        Assert.InRange(settings.DedupeBufferSize / settings.Threads, 1 << 20, long.MaxValue);
        Assert.InRange(settings.IoBufferSize, 4096, int.MaxValue);
        Assert.InRange(settings.IoBufferLoadFactor, 0.1, 1);
    }
}
