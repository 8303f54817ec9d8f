using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Log;

[Trait("Set", "Full")]
public sealed class MetadataLogCommitTests
{
    private readonly MetadataLogFixture _fixture = new();

    [Fact]
    public async Task Nothing_is_committed_before_it_was_flushed()
    {
        using var flushing = new SemaphoreSlim(0);
        using var mayFlush = new ManualResetEventSlim();
        _fixture.Start();
        _fixture.Disk.Fault = (operation, path) =>
        {
            if (operation == DiskOperation.Sync && path.EndsWith(".log", StringComparison.Ordinal))
            {
                flushing.Release();
                Assert.True(mayFlush.Wait(Wait.Timeout), "Waited for the test to let the disk go on.");
            }
        };
        var offset = _fixture.Append(Images.Broker(1));
        Assert.True(await flushing.WaitAsync(Wait.Timeout), "Waited for the first flush.");
        Assert.Equal((offset + 1, -1L), (_fixture.Log.EndOffset, _fixture.Image.Offset));
        mayFlush.Set();
        await _fixture.WhenAsync(() => _fixture.Image.Offset == offset, "the commit after the flush");
        await _fixture.StopAsync();
    }

    [Fact]
    public async Task A_restart_restores_the_image_and_starts_a_new_epoch()
    {
        _fixture.Start();
        await _fixture.CommitAsync(Images.Broker(1), Images.Broker(2));
        await _fixture.CommitAsync(Images.Topic("orders", Images.Orders), Images.Partition(Images.Orders, 0, 1, 2));
        var before = _fixture.Image;
        var epoch = _fixture.Epoch;
        await _fixture.StopAsync();
        _fixture.Start();
        Assert.Equal(before.Describe(), _fixture.Image.Describe());
        Assert.Equal((before.Offset, before.Epoch), (_fixture.Image.Offset, _fixture.Image.Epoch));
        Assert.Equal(epoch + 1, _fixture.Epoch);
        Assert.Equal(2, _fixture.CommitIsSnapshot.Count);
        await _fixture.StopAsync();
    }

    [Fact]
    public async Task An_append_with_an_old_epoch_or_to_a_stopped_log_is_rejected()
    {
        _fixture.Start();
        Assert.Throws<NotControllerException>(() => _fixture.Log.Append(_fixture.Epoch - 1, [Images.Broker(1)]));
        await _fixture.StopAsync();
        Assert.Throws<NotControllerException>(() => _fixture.Append(Images.Broker(1)));
    }

    [Fact]
    public async Task Recovery_from_a_crash_at_any_write_keeps_all_commits_and_yields_a_state_that_was_appended()
    {
        for (var seed = 0; seed < 80; seed++)
        {
            var fixture = new MetadataLogFixture();
            var random = new Random(seed);
            var states = new Dictionary<long, string> { [-1] = MetadataImage.Empty.Describe() };
            for (var life = 0; life < 3; life++)
            {
                fixture.Start();
                var latest = fixture.Image;
                Assert.True(
                    states[latest.Offset] == latest.Describe(),
                    $"Seed {seed}, life {life}: offset {latest.Offset} is another image than before.");
                var operationsUntilCrash = random.Next(1, 40);
                fixture.Disk.Fault = (operation, _) =>
                {
                    if (operation is DiskOperation.Write or DiskOperation.Sync
                        && Interlocked.Decrement(ref operationsUntilCrash) < 0)
                    {
                        throw new IOException("The machine is gone.");
                    }
                };
                try
                {
                    for (var step = 0; step < 30; step++)
                    {
                        var records = Images.RandomChange(latest, random).ToArray();
                        latest = latest.Apply(records);
                        states[latest.Offset] = latest.Describe();
                        fixture.Append(records);
                    }
                }
                catch (Exception e) when (e is LogIOException or NotControllerException)
                {
                    // The simulated crash interrupted this append. Earlier commits are verified after the restart.
                }

                await fixture.CrashAsync(random);
                var committedOffset = fixture.Image.Offset;
                fixture.Start();
                Assert.True(
                    fixture.Image.Offset >= committedOffset,
                    $"Seed {seed}, life {life}: committed {committedOffset}, found {fixture.Image.Offset}.");
                Assert.True(
                    states.GetValueOrDefault(fixture.Image.Offset) == fixture.Image.Describe(),
                    $"Seed {seed}, life {life}: offset {fixture.Image.Offset} is no state that was decided.");
                foreach (var later in states.Keys.Where(offset => offset > fixture.Image.Offset).ToList())
                {
                    states.Remove(later);
                }

                await fixture.StopAsync();
            }
        }
    }

    [Fact]
    public async Task A_torn_tail_is_truncated_and_reported()
    {
        _fixture.Start();
        await _fixture.CommitAsync(Images.Broker(1));
        await _fixture.CommitAsync(Images.Broker(2));
        await _fixture.CrashAsync(new Random(1));
        var file = LogFiles.Path(MetadataLogFixture.Folder, 0, ".log");
        _fixture.Disk.SetContent(file, _fixture.Disk.Content(file)[..^3]);
        _fixture.Start();
        Assert.Equal(1L, _fixture.Log.Recovery.CutAtOffset);
        Assert.Equal([1], _fixture.Image.Brokers.Keys);
        await _fixture.CommitAsync(Images.Broker(3));
        Assert.Equal([1, 3], _fixture.Image.Brokers.Keys);
        await _fixture.StopAsync();
    }

    [Theory]
    [InlineData(DiskOperation.Write)]
    [InlineData(DiskOperation.Sync)]
    public async Task A_disk_error_reaches_the_caller_or_the_listener_and_ends_the_leadership(DiskOperation failing)
    {
        _fixture.Start();
        await _fixture.CommitAsync(Images.Broker(1));
        _fixture.Disk.Fault = (operation, _) =>
        {
            if (operation == failing)
            {
                throw new IOException("Input/output error.");
            }
        };
        if (failing == DiskOperation.Write)
        {
            Assert.Throws<LogIOException>(() => _fixture.Append(Images.Broker(2)));
        }
        else
        {
            _fixture.Append(Images.Broker(2));
        }

        await _fixture.WhenAsync(() => _fixture.LeadershipLossCause is LogIOException, "the end of the leadership");
        Assert.ThrowsAny<Exception>(() => _fixture.Append(Images.Broker(3)));
        Assert.Single(_fixture.DiskErrors);
        Assert.Equal([1], _fixture.Image.Brokers.Keys);
        await _fixture.Log.DisposeAsync();
    }

    [Fact]
    public async Task A_record_that_cannot_be_applied_ends_the_leadership_too()
    {
        _fixture.Start();
        _fixture.Append(new UnregisterBrokerRecord { BrokerId = 5 });
        await _fixture.WhenAsync(
            () => _fixture.LeadershipLossCause is InvalidDataException, "the end of the leadership");
        Assert.Throws<NotControllerException>(() => _fixture.Append(Images.Broker(3)));
        await _fixture.Log.DisposeAsync();
    }

    [Fact]
    public async Task An_unknown_record_type_fails_the_start()
    {
        _fixture.Open();
        await _fixture.Log.DisposeAsync();
        using (var log = Milena.Storage.Log.Open(
            MetadataLogFixture.Folder, new LogSettings(), _fixture.Environment, new LogRecovery(true)))
        {
            using var builder = new RecordBatchBuilder();

            // The value has frame version 1 and the unknown record type 120.
            log.Append(builder.Add(0, null, [1, 120, 0, 0]).Build(), 1);
            log.Close();
        }

        _fixture.DataDirectory.Close();
        Assert.Contains("cannot read", Assert.Throws<InvalidDataException>(() => _fixture.Start()).Message);
    }
}
