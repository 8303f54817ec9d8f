using System.Collections.Concurrent;
using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Postgres.Definitions;
using Milena.Sql.Server.Running;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// The state of a connection between statements: settings, prepared statements, portals and the transaction.
/// </summary>
/// <remarks>As in the protocol, the empty name denotes the unnamed prepared statement or portal.</remarks>
internal sealed class ClientSession : IPgSession, IAsyncDisposable
{
    private const int MaxPortals = 100;
    private const int MaxStatements = 10_000;
    private const int MaxSavepoints = 10_000;
    private const int MaxSavepointName = 1000;

    /// <summary>The size limit for the text of all prepared statements.</summary>
    private const int MaxBytes = 64 << 20;

    private readonly Dictionary<string, Portal> _portals = [];
    private readonly Dictionary<string, Prepared> _statements = [];
    private readonly List<(string Name, TransactionMark Mark, SessionSettings Settings)> _savepoints = [];
    private SessionSettings _settings;
    private SessionSettings _committedSettings;
    private SessionTransaction? _transaction;
    private long _statementBytes;

    /// <param name="startup">The parameters of the startup message.</param>
    public ClientSession(
        SqlNode node,
        UserPermissions rights,
        int id,
        string user,
        IReadOnlyDictionary<string, string> startup,
        ServiceMemory memory)
    {
        Node = node;
        Rights = rights;
        Draft = new CatalogDraft(node, rights);
        ProcessId = id;
        User = user;
        Memory = new MemoryAccount(memory, "The transaction");
        Database = startup.GetValueOrDefault("database") is { Length: > 0 } database ? database : user;
        _settings = SessionSettings.Of(user, startup);
        _committedSettings = _settings;
        Zone = PgZones.Find(_settings[SessionSettings.TimeZone]!);
        Styles = _settings.Styles;
    }

    public SqlNode Node { get; }

    /// <summary>The catalog with the uncommitted definitions of this transaction.</summary>
    public CatalogDraft Draft { get; }

    /// <summary>The memory account for the uncommitted rows.</summary>
    public MemoryAccount Memory { get; }

    /// <summary>The rows and the snapshot of the open transaction.</summary>
    public SessionTransaction Transaction =>
        _transaction ??= new SessionTransaction(Node.Transactions, Memory, TransactionStart, Warnings.Enqueue);

    /// <summary>The warnings that the client has not got yet.</summary>
    public ConcurrentQueue<string> Warnings { get; } = [];

    public UserPermissions Rights { get; }

    public int ProcessId { get; }

    public string User { get; }

    public string Database { get; }

    public EndpointInfo? ClientEndpoint { get; init; }

    public EndpointInfo? ServerEndpoint { get; init; }

    public TimeZoneInfo Zone { get; private set; }

    public PgStyles Styles { get; private set; }

    public string Query { get; set; } = "";

    // Statements and Cursors return copies, because an open cursor may enumerate them while later statements change the
    // session.
    public IReadOnlyList<PreparedInfo> Statements =>
    [
        .. _statements.Where(named => named.Key.Length > 0).Select(named => new PreparedInfo(
            named.Key,
            named.Value.Statement.Sql,
            named.Value.Types,
            named.Value.Columns?.Select(column => column.Type).ToList())),
    ];

    public IReadOnlyList<CursorInfo> Cursors =>
    [
        .. _portals.Where(named => named.Key.Length > 0)
            .Select(
                named => new CursorInfo(
                    named.Key, named.Value.Statement.Sql, named.Value.IsHeld, named.Value.Formats is [1])),
    ];

    public DateTimeOffset TransactionStart { get; private set; } = DateTimeOffset.UtcNow;

    /// <summary>
    /// Whether an explicit transaction (BEGIN) is open. If not, an implicit transaction lasts for one Query message, or
    /// until Sync.
    /// </summary>
    public bool IsInBlock { get; set; }

    /// <summary>Whether a statement of the block has failed, so that only a rollback is accepted.</summary>
    public bool HasFailed { get; private set; }

    public IEnumerable<string> SettingNames => _settings.Current.Keys.Order(StringComparer.OrdinalIgnoreCase);

    public SessionSettings Settings
    {
        get => _settings;
        set
        {
            if (value[SessionSettings.TimeZone] is { } zone && zone != _settings[SessionSettings.TimeZone])
            {
                Zone = PgZones.Find(zone);
            }

            if (!ReferenceEquals(value.Current, _settings.Current))
            {
                Styles = value.Styles;
            }

            _settings = value;
        }
    }

    public string? Setting(string name) => _settings[name];

    public SettingInfo? Describe(string name) => _settings.Describe(name);

    public void Set(string name, string value, bool isLocal) => Change(name, value, isLocal);

    /// <param name="value">The new value, or null to restore the session's initial value.</param>
    public void Change(string name, string? value, bool isLocal)
    {
        var changed = _settings.With(name, value, isLocal);
        var changesIsolation = changed[SessionSettings.Isolation] != _settings[SessionSettings.Isolation];
        if (changesIsolation && _transaction?.Snapshot is not null)
        {
            throw SqlError.Of(States.InTransaction, "the isolation level cannot change after the first query");
        }

        QueryOptions.CheckDenyList(changed.OfQueries, Node.Engine.Settings);
        Settings = changed;
    }

    /// <summary>Called when a client sends the first message after ReadyForQuery.</summary>
    public void BeginImplicitTransaction()
    {
        if (!IsInBlock)
        {
            TransactionStart = DateTimeOffset.UtcNow;
        }
    }

    public Prepared GetPreparedStatement(string name) =>
        _statements.GetValueOrDefault(name)
        ?? throw SqlError.Of(States.UnknownStatement, $"prepared statement \"{name}\" does not exist");

    public void AddPreparedStatement(string name, Prepared statement)
    {
        if (_statements.Count >= MaxStatements || _statementBytes + statement.Length > MaxBytes)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded,
                $"a session may have {MaxStatements} prepared statements of {MaxBytes} characters together");
        }

        if (_statements.ContainsKey(name))
        {
            throw SqlError.Of(States.DuplicateStatement, $"prepared statement \"{name}\" already exists");
        }

        var memory = StatementBudget.Current?.Retain(countsAll: name.Length > 0);
        _statementBytes += statement.Length;
        _statements[name] = statement with { Memory = memory };
    }

    /// <param name="name">The prepared statement to remove, or null to remove all named statements.</param>
    public void Deallocate(string? name)
    {
        var names = name is null ? _statements.Keys.Where(key => key.Length > 0).ToList() : [name];
        foreach (var statementName in names)
        {
            if (_statements.Remove(statementName, out var statement))
            {
                _statementBytes -= statement.Length;
                statement.Memory?.Dispose();
            }
        }
    }

    public Portal GetPortal(string name) =>
        _portals.GetValueOrDefault(name)
        ?? throw SqlError.Of(States.UnknownCursor, $"cursor \"{name}\" does not exist");

    /// <summary>Opens a portal. An unnamed portal replaces the previous unnamed portal.</summary>
    public async Task<Portal> AddPortalAsync(string name, Func<Task<Portal>> open)
    {
        if (name.Length == 0)
        {
            await ClosePortalAsync(name);
        }

        if (_portals.ContainsKey(name))
        {
            throw SqlError.Of(States.DuplicateCursor, $"cursor \"{name}\" already exists");
        }

        if (_portals.Count >= MaxPortals && name.Length > 0)
        {
            throw SqlError.Of(SqlError.ProgramLimitExceeded, $"a session may have {MaxPortals} open cursors");
        }

        var portal = await OpenPortalAsync(name, open);
        portal.WrittenLength = _transaction?.Writes.Length ?? 0;
        _portals[name] = portal;
        return portal;
    }

    /// <param name="name">The portal to close, or null to close all portals.</param>
    public async Task ClosePortalAsync(string? name)
    {
        var names = name is null ? _portals.Keys.ToList() : [name];
        foreach (var portalName in names)
        {
            if (_portals.Remove(portalName, out var portal))
            {
                await portal.DisposeAsync();
            }
        }
    }

    /// <exception cref="SqlException">The transaction is read-only.</exception>
    public void CheckWritable(string what)
    {
        if (_settings[SessionSettings.ReadOnly] == "on")
        {
            throw SqlError.Of(States.ReadOnly, $"{what} writes, and this transaction is read-only");
        }
    }

    /// <summary>Takes the snapshot of the transaction, if its isolation level has one and it has none yet.</summary>
    /// <param name="readsRows">Whether the statement may read a topic. In a block, any query counts.</param>
    public Task EnsureSnapshotAsync(bool readsRows, CancellationToken cancellation)
    {
        var level = _settings[SessionSettings.Isolation];
        var needsSnapshot = level is "repeatable read" or "serializable" && (readsRows || IsInBlock);
        if (!needsSnapshot || Transaction.Snapshot is not null)
        {
            return Task.CompletedTask;
        }

        var catalog = Rights.FilterVisible(Node.Engine.Catalog);
        return Transaction.TakeSnapshotAsync(catalog, isSerializable: level == "serializable", cancellation);
    }

    /// <summary>
    /// Commits the rows of an implicit transaction before its end, for a statement that works on the topics themselves.
    /// Does nothing within a block.
    /// </summary>
    public async Task WriteRowsAsync(CancellationToken closing)
    {
        if (IsInBlock)
        {
            return;
        }

        try
        {
            await CommitRowsAsync(closing);
        }
        finally
        {
            DiscardTransaction();
        }
    }

    /// <summary>Ends the transaction. If its rows cannot be written, it is rolled back.</summary>
    public async Task EndTransactionAsync(bool commits, CancellationToken closing)
    {
        var isCommitted = false;
        try
        {
            if (commits)
            {
                Draft.ThrowIfConflicting();
                await CommitRowsAsync(closing);
                await CommitDefinitionsAsync(closing);
                isCommitted = true;
            }
        }
        finally
        {
            DiscardTransaction();
            await Draft.DiscardAsync();
            _savepoints.Clear();
            IsInBlock = false;
            HasFailed = false;
            TransactionStart = DateTimeOffset.UtcNow;
            var survivingSettings = isCommitted ? _settings : _committedSettings;
            _committedSettings = survivingSettings.AfterTransaction();
            Settings = _committedSettings;
            foreach (var (name, portal) in _portals.ToList())
            {
                // A cursor WITH HOLD stays open once the transaction that declared it has committed.
                portal.IsCommitted |= isCommitted && portal.IsHeld;
                if (!portal.IsCommitted)
                {
                    await ClosePortalAsync(name);
                }
            }
        }
    }

    /// <summary>Ends the transaction, and begins another with the same modes.</summary>
    public async Task ChainTransactionAsync(bool commits, CancellationToken closing)
    {
        var previousSettings = _settings;
        await EndTransactionAsync(commits, closing);
        IsInBlock = true;
        Change(SessionSettings.ReadOnly, previousSettings[SessionSettings.ReadOnly], isLocal: true);
        Change(SessionSettings.Isolation, previousSettings[SessionSettings.Isolation], isLocal: true);
    }

    /// <summary>
    /// Handles a failed statement: marks an explicit transaction as failed, or rolls back an implicit one.
    /// </summary>
    public Task FailTransactionAsync()
    {
        HasFailed = IsInBlock;
        return IsInBlock ? Task.CompletedTask : EndTransactionAsync(commits: false, CancellationToken.None);
    }

    public void CreateSavepoint(string name)
    {
        if (_savepoints.Count >= MaxSavepoints || name.Length > MaxSavepointName)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded,
                $"a transaction may have {MaxSavepoints} savepoints, with names of {MaxSavepointName} characters");
        }

        Draft.CreateSavepoint(_savepoints.Count);
        _savepoints.Add((name, Transaction.Mark, _settings));
    }

    /// <summary>Removes a savepoint and all later ones.</summary>
    public void ReleaseSavepoint(string name)
    {
        var index = FindSavepoint(name);
        _savepoints.RemoveRange(index, _savepoints.Count - index);
    }

    /// <summary>Undoes what followed a savepoint, and removes the later ones.</summary>
    public async Task RollBackToSavepointAsync(string name)
    {
        var index = FindSavepoint(name);
        var (_, mark, settings) = _savepoints[index];
        foreach (var (portalName, portal) in _portals.ToList())
        {
            var readsOwnRows = portal is { Rows: not null, IsHeld: false };
            if (readsOwnRows && portal.WrittenLength > mark.WrittenLength)
            {
                await ClosePortalAsync(portalName);
            }
        }

        Transaction.RollBackTo(mark);
        Draft.RollBackTo(index);
        Settings = settings;
        HasFailed = false;
        _savepoints.RemoveRange(index + 1, _savepoints.Count - index - 1);
    }

    public async ValueTask DisposeAsync()
    {
        DiscardTransaction();
        Memory.Dispose();
        await Draft.DiscardAsync();
        Deallocate(null);
        Deallocate("");
        await ClosePortalAsync(null);
    }

    /// <summary>
    /// Opens a portal and retains the current message's memory reservation, because the portal keeps the message's
    /// syntax tree and parameters.
    /// </summary>
    private static async Task<Portal> OpenPortalAsync(string name, Func<Task<Portal>> open)
    {
        // A statement's first FreeBytes are normally not charged. Charge them for a named portal, because a session can
        // have many.
        StatementBudget.Step(name.Length > 0 ? StatementBudget.FreeBytes : 0);
        var memory = StatementBudget.Current?.Retain(countsAll: name.Length > 0);
        try
        {
            var portal = await open();
            portal.Memory = memory;
            return portal;
        }
        catch
        {
            memory?.Dispose();
            throw;
        }
    }

    private int FindSavepoint(string name)
    {
        var index = _savepoints.FindLastIndex(entry => entry.Name == name);
        if (index < 0)
        {
            throw SqlError.Of(States.UnknownSavepoint, $"savepoint \"{name}\" does not exist");
        }

        return index;
    }

    private async Task CommitRowsAsync(CancellationToken closing)
    {
        if (_transaction is null)
        {
            return;
        }

        foreach (var topic in _transaction.Writes.Topics)
        {
            Rights.Reauthorize(Security.Operation.Write, topic);
        }

        _transaction.CheckTopicOwners(Node.Engine.Catalog);
        await _transaction.Copies.CheckUnchangedAsync(Draft.ListDroppedOrRenamed(), closing);
        await _transaction.CommitAsync(closing);
    }

    private async Task CommitDefinitionsAsync(CancellationToken closing)
    {
        var writtenTopics = _transaction?.Writes.Topics ?? [];
        try
        {
            if (_transaction is not null)
            {
                // Committing a large copy takes long, and others may have written to the original meanwhile.
                var originals = Draft.ListDroppedOrRenamed().Except(writtenTopics);
                await _transaction.Copies.CheckUnchangedAsync(originals, closing);
            }

            await Draft.CommitAsync(closing);
        }
        catch (Exception e) when (e is not OperationCanceledException && writtenTopics.Any(OutlastsRollback))
        {
            // Clients answer SQLSTATE 40001 with a retry, which would write the rows twice.
            throw new SqlException(
                "The changes to the rows of existing tables and streams are committed, but the definitions have "
                    + $"failed, and new tables may be gone with their rows. Do not repeat all of it. {e.Message}",
                e)
            {
                State = SqlError.StatementCompletionUnknown,
            };
        }
    }

    private bool OutlastsRollback(string topic) =>
        Node.Engine.Sources.Any(source => source.Topic == topic && !StagedNames.IsStaged(source.Name));

    private void DiscardTransaction()
    {
        _transaction?.Dispose();
        _transaction = null;
    }
}
