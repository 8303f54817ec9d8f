using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Operations.Tests.Survival.Workloads;
using Milena.Sql.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Survival;

/// <summary>One run of a column. All its applications share the nodes, and take each step together.</summary>
internal sealed class Trial : IAsyncDisposable
{
    private static readonly string[] Settings =
    [
        "auto.create.topics.enable=false",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:operator;Service:connect;Service:sql",
        "listener.name.http.plain.sasl.jaas.config=PlainLoginModule required user_operator=password;",
        $"milena.connect.files.folders={Path.GetTempPath()}",
        "offsets.retention.check.interval.ms=1000",
        "ksql.query.retry.backoff.initial.ms=1000",
        "ksql.query.retry.backoff.max.ms=3000",
        "ksql.streams.repartition.purge.interval.ms=1000",
        "milena.connect.hub.secret.key=0123456789abcdef0123456789abcdef",

        // With these settings, the services of 0.5.0 ask for no login.
        "milena.connect.hub.installers=User:operator;User:ANONYMOUS",
    ];

    private readonly Stopwatch _elapsed = Stopwatch.StartNew();
    private readonly Column _column;
    private readonly Random _random;
    private int _steps;

    public Trial(Column column, IEnumerable<Row> rows, int seed)
    {
        _column = column;
        _random = new Random(seed);
        IsVariant = seed % 2 == 0;

        string[] copySettings = ["milena.connect.hub.accept.copies=true"];
        First = CreateSite("first", [$"milena.connect.hub.feeds={PluginSource.Feed}", .. copySettings]);
        Second = CreateSite("second", copySettings);
        Deployment = new Deployment(First, "shop") { Target = Second };
        Mirror = new MirrorOperator(Deployment);
        Cells = [.. rows.Where(row => !row.Skips.Contains(column)).Select(row => new Cell(row, column, Deployment))];
    }

    /// <summary>True for even seeds, with which some events take another course.</summary>
    public bool IsVariant { get; }

    public MilenaSite First { get; }

    public MilenaSite Second { get; }

    public Deployment Deployment { get; }

    public MirrorOperator Mirror { get; }

    public List<Cell> Cells { get; }

    /// <summary>The steps, the output of commands, and the nodes' warnings.</summary>
    public Recorded<string> Log { get; } = [];

    public async Task RunAsync()
    {
        try
        {
            await _column.RunAsync(this);
            await BookAsync("after the event");

            // Repeats that were still on their way arrive before these orders.
            await BookAsync("at the end", rounds: 1);
            Cells.ForEach(cell => cell.CheckThatItStoppedAsPromised());
        }
        catch (Exception e)
        {
            Note($"{e}");
            Cells.ForEach(cell => cell.Fail($"The event failed after step {_steps}: {e.Message}"));
        }
    }

    public async Task OpenAsync()
    {
        await First.StartAsync();
        await CreateApplicationsAsync();
    }

    /// <summary>Completes when the applications have booked their first orders, and stored their positions.</summary>
    public async Task CreateApplicationsAsync()
    {
        // All services loading at once would outlast their own request timeouts on a busy machine.
        foreach (var cell in Cells)
        {
            Note($"create {cell.Row.Id}");
            await cell.RunStepAsync("create", _ => cell.Workload.CreateAsync());
        }

        await StartClientsAsync();
        await BookAsync("before the event", rounds: 2);
        await ForEachAsync("commit", cell => cell.Workload.WhenCommittedAsync());
    }

    public Task ForEachAsync(string name, Func<Cell, Task> step)
    {
        var title = $"step {++_steps}, {name}";
        Note(title);
        return Task.WhenAll(Cells.Select(cell => Task.Run(() => cell.RunStepAsync(title, step))));
    }

    /// <param name="rounds">The number of orders for each customer; by default, the seed decides.</param>
    public Task PlaceAsync(string when, int? rounds = null)
    {
        var count = Order.Customers * (rounds ?? _random.Next(1, 4));
        return ForEachAsync($"place {count} orders {when}", cell => cell.PlaceAsync(count));
    }

    public async Task BookAsync(string when, int? rounds = null)
    {
        await PlaceAsync(when, rounds);
        await ForEachAsync($"verify {when}", cell => cell.VerifyAsync());
    }

    public Task StartClientsAsync() => ForEachAsync("start clients", cell => cell.Workload.StartClientAsync());

    /// <summary>Also stops the clients of failed cells, which would otherwise hold up a cutover for all.</summary>
    public Task StopClientsAsync() =>
        Task.WhenAll(Cells.Select(cell => cell.Workload.StopClientAsync().InTime($"{cell.Row.Id} stops")));

    public async Task StopAllAsync()
    {
        await StopClientsAsync();
        await ForEachAsync("stop jobs", cell => cell.Workload.StopJobAsync());
    }

    public async Task StartAllAsync()
    {
        await StartClientsAsync();
        await ForEachAsync("resume jobs", cell => cell.Workload.ResumeJobAsync());
    }

    public void MarkSafe() => Cells.ForEach(cell => cell.Ledger.MarkSafe());

    public void AllowRepeats() => Cells.ForEach(cell => cell.AllowRepeats());

    /// <summary>Moves the clients after the loss of the first site. Queries and connectors get no help.</summary>
    public async Task ContinueAtSecondSiteAsync()
    {
        Deployment.Active = Second;
        AllowRepeats();
        await ForEachAsync("count losses", async cell => cell.Ledger.AcceptLoss(await cell.Workload.ReadOrdersAsync()));
        await StartClientsAsync();
    }

    public async Task RunCommandAsync(Site site, params string[] arguments)
    {
        var printed = await site.RunCommandAsync(arguments);
        Note($"milena {string.Join(' ', arguments)}\n{printed}");
        Cells.ForEach(cell => cell.LastCommandOutput = printed);
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await StopClientsAsync();
        }
        finally
        {
            Mirror.Dispose();
            await Second.DisposeAsync();
            await First.DisposeAsync();
            await Task.WhenAll(Cells.Select(cell => cell.Workload.DisposeAsync().AsTask()));
        }
    }

    public void Note(string text) => Log.Add($"{_elapsed.Elapsed.TotalSeconds:F1} {text}");

    private MilenaSite CreateSite(string name, params string[] settings)
    {
        string[] expiry = _column == Column.Pause ? ["offsets.retention.minutes=1"] : [];
        return new MilenaSite([RegistryModule.Port, ConnectModule.Port, SqlModule.Port])
        {
            ServiceLogin = "operator:password",
            Settings = [.. Settings, .. expiry, .. settings],
            Logs = new CapturedLogs { MinLevel = LogLevel.Warning, Heard = message => Note($"{name}: {message}") },
        };
    }
}
