using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

/// <summary>Damaged data must not trigger the log's internal assertions, which would end the test process.</summary>
public sealed class LogInvariantTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_opens_whichever_byte_of_its_records_is_damaged(bool cleanShutdown)
    {
        var path = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);
        for (var position = 0; position < 2 * Batches.Plain().Length; position++)
        {
            var fixture = new LogFixture();
            fixture.Append(Batches.Plain());
            fixture.Append(Batches.Plain());
            fixture.Log.Close();
            fixture.Disk.CorruptByte(path, position);
            using var log = fixture.Open(cleanShutdown);
            Assert.Null(log.Failure);
        }
    }
}
