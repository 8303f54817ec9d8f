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
    public void Extreme_cleaner_settings_are_clamped_to_usable_values(string name, string value)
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
