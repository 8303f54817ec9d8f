using Milena.Client;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Failures that no record has caused.</summary>
public sealed class TransientFailureTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    [Theory]
    [InlineData("reading")]
    [InlineData("processing")]
    public async Task A_transient_failure_is_retried_even_if_the_error_handler_skips_bad_records(string failing)
    {
        var deadline = Wait.Token();
        var client = milena.Broker.Client;
        await client.Admin.CreateTopicAsync(failing, 1);
        await client.Admin.CreateTopicAsync($"{failing}-out", 1);
        foreach (var value in new[] { "bad", "large", "last" })
        {
            await client.SendAsync(failing, "key", value);
        }

        var attempts = 0;
        void Check(string step, string value)
        {
            if (step != failing)
            {
                return;
            }

            if (value == "bad")
            {
                throw new FormatException();
            }

            if (value == "large")
            {
                attempts++;
                if (attempts == 1)
                {
                    throw new InvalidOperationException("Wrapped by a library.", new InsufficientMemoryException());
                }
            }
        }

        DateTimeOffset TimeOf(Record<string, string> record, DateTimeOffset latest)
        {
            Check("reading", record.Value);
            return record.Timestamp;
        }

        var builder = new StreamsBuilder();
        builder.Stream<string, string>(failing, timestamps: TimeOf)
            .Peek((_, value) => Check("processing", value))
            .To($"{failing}-out");
        await using var app = builder.Start(
            client,
            failing,
            new StreamsOptions
            {
                OnUnreadable = _ => ErrorResponse.Continue,
                OnUnprocessed = _ => ErrorResponse.Continue,
            });
        await using var results = client.CreateConsumer<string, string>([$"{failing}-out"], null);
        Assert.Equal("large", (await results.NextAsync(deadline)).Value);
        Assert.Equal("last", (await results.NextAsync(deadline)).Value);
    }

    [Fact]
    public async Task A_cancellation_that_the_application_has_not_asked_for_is_a_failure()
    {
        await milena.Broker.Client.Admin.CreateTopicAsync("cancelled", 1);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("cancelled").GroupByKey().Count();
        var timedOut = new TaskCanceledException("As HttpClient tells of a time-out.");
        await using var app = builder.Start(
            milena.Broker.Client, "cancelled", new StreamsOptions { OnRestoring = _ => throw timedOut });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => app.Completion.InTime());
        Assert.Equal((StreamsState.Failed, timedOut), (app.State, app.Failure));
    }
}
