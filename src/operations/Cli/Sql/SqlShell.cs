using System.Text.RegularExpressions;
using Milena.Cli.Services;
using Milena.Client.Sql;

namespace Milena.Cli.Sql;

/// <summary>A session with a SQL server: runs statements one after the other, and writes their results.</summary>
/// <remarks>
/// A failed statement throws <see cref="SqlClientException"/> if the server rejects it,
/// <see cref="HttpRequestException"/> if the server is unreachable, or <see cref="ShellException"/> if the shell
/// rejects it.
/// </remarks>
internal sealed partial class SqlShell : IDisposable
{
    private const int MaxScriptDepth = 10;

    /// <summary>How long to wait for more rows before the column widths of a table are fixed.</summary>
    private static readonly TimeSpan RowSampleTimeout = TimeSpan.FromMilliseconds(200);

    private readonly Screen _screen;
    private readonly ShellCommands _commands;
    private readonly ShellVariables _variables = new();
    private readonly SessionProperties _properties = new();

    /// <summary>Warnings already shown by SET, which the server repeats with each later statement.</summary>
    private readonly HashSet<string> _settingWarnings = [];
    private readonly ClientSettings _settings;
    private HttpClient _http;
    private SqlClient _client;
    private int _scriptDepth;

    /// <param name="settings">Optional certificates, and credentials to use if the URL contains none.</param>
    /// <exception cref="ArgumentException">The address is invalid.</exception>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    public SqlShell(string server, Screen screen, ClientSettings? settings = null)
    {
        _settings = settings ?? ClientSettings.None;
        _http = Open(server, _settings);
        _client = new SqlClient(_http);
        _screen = screen;
        _commands = new ShellCommands(this, screen);
    }

    /// <summary>The address, without a password.</summary>
    public Uri Server => _http.BaseAddress!;

    /// <summary>The client, with the settings of the session.</summary>
    public SqlClient Client => _properties.ApplyTo(_client);

    public SqlDialect Dialect
    {
        get => _properties.Dialect;
        set => _properties.Dialect = value;
    }

    public OutputFormat Format { get; set; }

    public TableSettings Table { get; set; } = new();

    /// <summary>The input that the user has entered in this session.</summary>
    public List<string> History { get; } = [];

    /// <summary>Whether the user wants to leave.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether a query of this session has dropped records.</summary>
    public bool HasDroppedRecords { get; private set; }

    public ShellVariables Variables => _variables;

    /// <exception cref="ArgumentException">The address is invalid.</exception>
    /// <exception cref="CommandException">A setting is not understood.</exception>
    internal static HttpClient Open(string server, ClientSettings settings)
    {
        var address = Connection.ParseServerAddress(server);
        var addressWithLogin = address;
        if (Uri.TryCreate(server, UriKind.Absolute, out var typedAddress) && typedAddress.Scheme == address.Scheme)
        {
            addressWithLogin = typedAddress;
        }

        var http = ServiceHttp.Open(addressWithLogin, settings);
        http.BaseAddress = address;
        return http;
    }

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
    }

    /// <exception cref="ShellException">The address is invalid.</exception>
    public void Connect(string server)
    {
        try
        {
            var http = Open(server, _settings);
            Dispose();
            _client = new SqlClient(http);
            _http = http;
        }
        catch (Exception e) when (e is ArgumentException or CommandException)
        {
            throw new ShellException(e.Message);
        }
    }

    /// <summary>Runs all statements, up to the first that fails.</summary>
    /// <param name="file">The file name to show in errors; null if the statements do not come from a file.</param>
    public async Task RunAsync(TextReader statements, string? file, CancellationToken cancellation)
    {
        await foreach (var (statement, start) in StatementReader.ReadAsync(statements, cancellation))
        {
            // The server reports positions relative to the statement. Convert them to positions in the whole input.
            var needsLocation = file is not null || start.Line > 1;
            try
            {
                await RunStatementAsync(statement, cancellation);
            }
            catch (SqlClientException e) when (needsLocation)
            {
                throw new SqlClientException(e.ErrorCode, start.Locate(file, e.Message), e.Statement);
            }
            catch (ShellException e) when (needsLocation)
            {
                throw new ShellException(start.Locate(file, e.Message));
            }

            if (HasEnded)
            {
                return;
            }
        }
    }

    public async Task RunScriptAsync(string file, CancellationToken cancellation)
    {
        if (_scriptDepth == MaxScriptDepth)
        {
            throw new ShellException($"More than {MaxScriptDepth} scripts run each other. The last one is {file}.");
        }

        _scriptDepth++;
        try
        {
            using var script = new StringReader(UserFiles.ReadText(file));
            await RunAsync(script, file, cancellation);
        }
        catch (Exception e) when (e is CommandException or IOException)
        {
            throw new ShellException(e.Message);
        }
        finally
        {
            _scriptDepth--;
        }
    }

    private async Task RunStatementAsync(string input, CancellationToken cancellation)
    {
        _screen.SpoolInput(input);
        if (await _commands.TryRunAsync(input, cancellation))
        {
            return;
        }

        var statement = _variables.Substitute(input);
        if (QueryTexts.IsQuery(statement, Dialect))
        {
            await RunQueryAsync(statement, cancellation);
        }
        else if (Print().IsMatch(statement))
        {
            await foreach (var line in Client.PrintAsync(statement, cancellation))
            {
                _screen.WriteData(line);
            }
        }
        else if (!await TryChangeSessionAsync(statement, cancellation))
        {
            await RunCommandAsync(statement, cancellation);
        }
    }

    private async Task RunCommandAsync(string statement, CancellationToken cancellation)
    {
        try
        {
            var printer = new ResponsePrinter(_screen, Format, Table);
            foreach (var result in await Client.ExecuteAsync(statement, cancellation))
            {
                printer.Write(result, _settingWarnings);
                _properties.Adopt(result);
            }
        }
        catch (SqlClientException e) when (Client.IsRefusedForItsRows(e))
        {
            await RunQueryAsync(statement, cancellation);
        }
    }

    private async Task RunQueryAsync(string statement, CancellationToken cancellation)
    {
        await using var query = await Client.OpenQueryAsync(statement, cancellation);
        if (query.Notice is { } notice)
        {
            _screen.WriteError($"Notice: {notice}");
        }

        var printer = new RowPrinter(_screen, Format, Table, query.Columns, IsPushQuery().IsMatch(statement));
        string? shownWarning = null;
        void PrintWarningIfNew(string? warning)
        {
            if (warning != shownWarning)
            {
                shownWarning = warning;
                HasDroppedRecords |= query.HasDroppedRecords;
                _screen.WriteError($"Warning: {warning}");
            }
        }

        if (IsPushQuery().IsMatch(statement))
        {
            // A push query may never end, so its warnings are shown at once, but not each new count of drops.
            query.Warned += warning => PrintWarningIfNew(query.HasDroppedRecords ? shownWarning ?? warning : warning);
        }

        try
        {
            await using var rows = query.GetAsyncEnumerator(cancellation);
            while (true)
            {
                var next = rows.MoveNextAsync().AsTask();
                if (!next.IsCompleted
                    && await Task.WhenAny(next, Task.Delay(RowSampleTimeout, CancellationToken.None)) != next)
                {
                    printer.FlushSample();
                }

                if (!await next)
                {
                    break;
                }

                printer.Write(rows.Current);
            }
        }
        finally
        {
            // Also print the rows that arrived before an error or Ctrl+C.
            printer.End();
            PrintWarningIfNew(query.Warning);
        }
    }

    /// <summary>Runs SET, UNSET, DEFINE, UNDEFINE and SHOW VARIABLES, which the shell handles itself.</summary>
    /// <returns>False if the statement must be sent to the server.</returns>
    private async Task<bool> TryChangeSessionAsync(string statement, CancellationToken cancellation)
    {
        if (Set().Match(statement) is { Success: true } set)
        {
            var property = UnescapeLiteral(set.Groups[1]);
            if (await Client.CheckPropertyAsync(property, cancellation) is { } warning)
            {
                _settingWarnings.Add(warning);
                _screen.WriteError($"Warning: {warning}");
            }

            _properties.Set(property, UnescapeLiteral(set.Groups[2]));
        }
        else if (Unset().Match(statement) is { Success: true } unset)
        {
            var property = UnescapeLiteral(unset.Groups[1]);
            if (!_properties.Remove(property))
            {
                throw new ShellException($"The setting '{property}' was not set in this session.");
            }
        }
        else if (Define().Match(statement) is { Success: true } define)
        {
            _variables.Define(define.Groups[1].Value, UnescapeLiteral(define.Groups[2]));
        }
        else if (Undefine().Match(statement) is { Success: true } undefine)
        {
            var name = undefine.Groups[1].Value;
            if (!_variables.Undefine(name))
            {
                throw new ShellException($"The variable {name} is not defined.");
            }
        }
        else if (ShowVariables().IsMatch(statement))
        {
            new ResponsePrinter(_screen, Format, Table)
                .WriteTable(
                    ["Variable", "Value"],
                    [.. _variables.All.Select(variable => new[] { variable.Key, variable.Value })]);
        }
        else
        {
            return false;
        }

        return true;
    }

    private static string UnescapeLiteral(Group quoted) => quoted.Value.Replace("''", "'", StringComparison.Ordinal);

    [GeneratedRegex(@"\bEMIT\s+CHANGES\b", RegexOptions.IgnoreCase)]
    private static partial Regex IsPushQuery();

    [GeneratedRegex(@"^\s*PRINT\b", RegexOptions.IgnoreCase)]
    private static partial Regex Print();

    [GeneratedRegex(@"^\s*SET\s+'((?:[^']|'')+)'\s*=\s*'((?:[^']|'')*)'\s*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Set();

    [GeneratedRegex(@"^\s*UNSET\s+'((?:[^']|'')+)'\s*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Unset();

    [GeneratedRegex(@"^\s*DEFINE\s+(\w+)\s*=\s*'((?:[^']|'')*)'\s*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Define();

    [GeneratedRegex(@"^\s*UNDEFINE\s+(\w+)\s*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Undefine();

    [GeneratedRegex(@"^\s*(SHOW|LIST)\s+VARIABLES\s*;?\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex ShowVariables();
}
