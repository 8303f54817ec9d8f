using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Applications that are there before their cluster.</summary>
public sealed class UnreachableClusterTests
{
    [Fact]
    public async Task An_application_waits_for_its_cluster()
    {
        await using var milena = await MilenaTestBroker.StartAsync(new TestBrokerOptions { Topics = ["words", "names"] });
        await milena.Client.SendAsync("names", "t", "tea");
        await milena.Client.SendAsync("words", "key", "t");
        await milena.StopAsync();

        var builder = new StreamsBuilder();
        builder.Stream<string, string>("words").Join(builder.GlobalTable<string, string>("names"), (_, word) => word, (_, name) => name)
            .GroupBy((_, name) => name).Count("counts");
        await using var client = milena.CreateClient(new ClientOptions { Time = milena.Clock });
        using var logs = new FirstWarning();
        await using var app = builder.Start(client, "early", new StreamsOptions { Logs = logs });
        await Wait.UntilAsync(() =>
        {
            // Its calls are over when the clock says so, and not soon by themselves: they are to have time later.
            milena.Clock.Advance(TimeSpan.FromMinutes(1));
            return logs.Text.IsCompleted;
        });
        Assert.Contains("cannot begin yet", await logs.Text, StringComparison.Ordinal);
        Assert.Equal(StreamsState.Starting, app.State);

        await milena.RestartAsync();
        await app.WhenRunningAsync(Wait.Token());
        var count = 0L;
        await Stores.UntilAsync(() => app.KeyValueStore<string, long>("counts").TryGet("tea", out count));
        Assert.Equal(1, count);
    }

    private sealed class FirstWarning : ILoggerFactory, ILogger
    {
        private readonly TaskCompletionSource<string> _text = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<string> Text => _text.Task;

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                _text.TrySetResult(formatter(state, exception));
            }
        }

        public void Dispose()
        {
        }
    }
}
