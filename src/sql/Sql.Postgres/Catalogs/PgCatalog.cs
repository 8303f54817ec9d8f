using System.Collections.Concurrent;
using System.Globalization;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// The catalog as one statement of one user sees it. Topics are listed and sampled only if the statement needs them.
/// </summary>
internal sealed class PgCatalog : IPgCatalog
{
    /// <summary>The role that owns everything.</summary>
    public const string Owner = "milena";

    public const long OwnerOid = 10;

    /// <summary>
    /// The OID of the database. It is the first OID that PostgreSQL assigns to user objects, because tools hide
    /// databases with lower OIDs.
    /// </summary>
    public const long DatabaseOid = 16384;

    private const long UserOid = 16386;
    private const long FirstSourceOid = 20_000;

    /// <summary>All OIDs stay below 2^31, because some drivers keep them in signed integers.</summary>
    private const long FirstTopicOid = 1L << 30;

    private static readonly Dictionary<long, CatalogRelation> SystemByOid =
        SystemTable.All.Values.ToDictionary(table => table.Relation.Oid, table => table.Relation);

    private readonly Catalog _sources;
    private readonly Lazy<Dictionary<long, CatalogRelation>> _sourcesByOid;
    private readonly Lazy<Task<Dictionary<long, CatalogRelation>>> _topicsByOid;
    private readonly ConcurrentDictionary<string, TopicColumns?> _guessedColumns = [];

    /// <param name="sources">Only the streams and tables that are visible to the user.</param>
    public PgCatalog(Catalog sources, IPgSession session, ICatalogHost host)
    {
        _sources = sources;
        Session = session;
        Host = host;

        // A table uses three OIDs: for itself, its index and its key.
        _sourcesByOid = new(() => AssignOids(sources.Sources.Keys, FirstSourceOid, step: 4, CreateSourceRelation));
        _topicsByOid = new(ListTopicRelationsAsync);
    }

    public IPgSession Session { get; }

    public ICatalogHost Host { get; }

    public bool IsDump => Dumps.IsDump(Session.Setting("application_name"));

    /// <summary>The roles in the catalog. The last role is the current user.</summary>
    public IReadOnlyList<(long Oid, string Name)> Roles
    {
        get
        {
            if (IsDump)
            {
                return [Dumps.SchemaOwner, (OwnerOid, Session.User)];
            }

            if (Session.User == Owner)
            {
                return [(OwnerOid, Owner)];
            }

            return [(OwnerOid, Owner), (UserOid, Session.User)];
        }
    }

    public IReadOnlyList<(long Oid, string Name, string? Comment)> Schemas => IsDump ? Dumps.Schemas : PgSchemas.All;

    /// <summary>The streams and tables.</summary>
    public IEnumerable<CatalogRelation> Sources => _sourcesByOid.Value.Values;

    /// <summary>The tables that have a primary key.</summary>
    public IEnumerable<CatalogRelation> TablesWithPrimaryKey => Sources.Where(relation => relation.KeyCount > 0);

    /// <summary>The existing schemas of <c>search_path</c>.</summary>
    /// <param name="withImplicit">Whether pg_catalog comes first if the setting does not name it.</param>
    public List<string> GetSearchPath(bool withImplicit)
    {
        var setting = Session.Setting("search_path") ?? PgSchemas.Public;
        var schemas = PgSchemas.Split(setting, ',').Where(name => PgSchemas.OidOf(name) != 0).ToList();
        if (withImplicit && !schemas.Contains(PgSchemas.Catalog))
        {
            schemas.Insert(0, PgSchemas.Catalog);
        }

        return [.. schemas.Distinct()];
    }

    /// <summary>
    /// Infers, ahead of planning, the columns of the topics that a query refers to. Otherwise the planner would block
    /// its thread while the topics are sampled.
    /// </summary>
    public Task LoadAsync(Select select)
    {
        var areTopicsOnPath = GetSearchPath(withImplicit: false).Contains(PgSchemas.Topics);
        var topics = select.Relations
            .Where(relation => relation.Schema is null ? areTopicsOnPath : relation.Schema == PgSchemas.Topics)
            .Select(relation => relation.Name);
        return GuessMissingColumnsAsync(topics);
    }

    public Relation? FindRelation(string? schema, string name)
    {
        var table = GetSchemasToSearch(schema)
            .Select(candidate => SystemTable.All.GetValueOrDefault((candidate, name)))
            .FirstOrDefault(systemTable => systemTable is not null);
        if (table is null)
        {
            return null;
        }

        var rows = new SystemRows(this, table);
        List<ScopeColumn> columns =
            [.. table.Columns.Select(column => new ScopeColumn(name, column.Name, column.Type))];
        return new Relation(new Scope(columns), columns[..table.Relation.Columns.Count], rows.ReadAsync)
        {
            Narrow = rows.Narrow,
        };
    }

    public Source? FindSource(string? schema, string name) => GetSchemasToSearch(schema)
        .Select(candidate => FindSourceInSchema(candidate, name))
        .FirstOrDefault(source => source is not null);

    public long OidOf(SqlType regType, string name) =>
        FindOid(regType, name) ?? throw ObjectNames.CreateNotFoundError(regType, name);

    /// <returns>Null if nothing has this name.</returns>
    public long? FindOid(SqlType regType, string text)
    {
        // A number is taken as the OID itself. "-" stands for OID 0, which the failed parse leaves in the variable.
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || text == "-")
        {
            return number;
        }

        if (regType != PgTypes.RegClass)
        {
            return ObjectNames.FindOid(this, regType, text);
        }

        var parts = PgSchemas.Split(text, '.');
        var schema = parts.Count > 1 ? parts[^2] : null;
        var name = parts[^1];
        return GetSchemasToSearch(schema)
            .Select(candidate => FindOid(candidate, name))
            .FirstOrDefault(oid => oid is not null);
    }

    public string NameOf(SqlType regType, long oid)
    {
        if (oid == 0)
        {
            return "-";
        }

        var name = regType == PgTypes.RegClass ? FindRelationName(oid) : ObjectNames.FindName(this, regType, oid);
        return name ?? oid.ToString(CultureInfo.InvariantCulture);
    }

    public CatalogRelation? Find(long oid)
    {
        var relations = oid switch
        {
            >= FirstTopicOid => WaitForResult(_topicsByOid.Value),
            >= FirstSourceOid => _sourcesByOid.Value,
            _ => SystemByOid,
        };
        return relations.GetValueOrDefault(oid);
    }

    /// <summary>Finds a table by the OID of its primary key index, which is the table's OID plus one.</summary>
    public CatalogRelation? FindByIndex(long oid) =>
        _sourcesByOid.Value.GetValueOrDefault(oid - 1) is { KeyCount: > 0 } table ? table : null;

    /// <summary>Finds a table by the OID of its primary key constraint, which is the index's OID plus one.</summary>
    public CatalogRelation? FindByConstraint(long oid) => FindByIndex(oid - 1);

    /// <summary>Whether the unqualified name resolves to this relation under the current search path.</summary>
    public bool IsVisible(CatalogRelation relation)
    {
        var firstSchemaWithName = GetSearchPath(withImplicit: true)
            .FirstOrDefault(schema => schema == relation.Schema || FindOid(schema, relation.Name) is not null);
        return firstSchemaWithName == relation.Schema;
    }

    public bool MayRead(CatalogRelation relation) => relation.Topic is null || Host.MayRead(relation.Topic);

    public bool MayInsert(CatalogRelation relation) =>
        relation is { TakesInserts: true, Source: { } source } && Host.MayWrite(source.Topic);

    /// <summary>Lists all relations. Topics are returned without columns; see <see cref="DescribeAsync"/>.</summary>
    public async Task<IReadOnlyList<CatalogRelation>> ListAsync() =>
        [.. SystemByOid.Values, .. Sources, .. (await _topicsByOid.Value).Values];

    /// <summary>Returns the relations with the columns of topics filled in.</summary>
    public async Task<IReadOnlyList<CatalogRelation>> DescribeAsync(IReadOnlyList<CatalogRelation> relations)
    {
        await GuessMissingColumnsAsync(
            relations.Where(relation => relation.Schema == PgSchemas.Topics).Select(relation => relation.Name));
        return [.. relations.Select(Describe)];
    }

    public CatalogRelation Describe(CatalogRelation relation)
    {
        if (relation.Schema != PgSchemas.Topics)
        {
            return relation;
        }

        return relation with { Columns = GetOrGuessColumns(relation.Name)?.Columns ?? [] };
    }

    /// <summary>
    /// Derives each OID from the FNV-1a hash of the name. OIDs must be stable, because tools look up a relation by an
    /// OID from an earlier response, possibly from another node. On a collision, the later name takes the next free
    /// OID.
    /// </summary>
    private static Dictionary<long, CatalogRelation> AssignOids(
        IEnumerable<string> names, long first, int step, Func<long, string, CatalogRelation> create)
    {
        const uint Range = 1_000_000_000;
        const uint FnvOffsetBasis = 2166136261;
        const uint FnvPrime = 16777619;
        var relations = new Dictionary<long, CatalogRelation>();
        foreach (var name in names.Order(StringComparer.Ordinal))
        {
            var nameHash = name.Aggregate(FnvOffsetBasis, (hash, letter) => unchecked((hash ^ letter) * FnvPrime));
            var slot = nameHash % Range / step;
            var oid = first + (slot * step);
            while (relations.ContainsKey(oid))
            {
                oid += step;
            }

            relations[oid] = create(oid, name);
        }

        return relations;
    }

    /// <summary>Blocks on the task, because the planner and SQL functions are synchronous.</summary>
    private static T WaitForResult<T>(Task<T> task) => task.GetAwaiter().GetResult();

    private CatalogRelation CreateSourceRelation(long oid, string name) =>
        CatalogRelation.FromSource(oid, GetDisplayName(name), _sources.Sources[name].WithExactTypes(), IsDump);

    private async Task<Dictionary<long, CatalogRelation>> ListTopicRelationsAsync()
    {
        var topics = IsDump ? [] : await Host.ListTopicsAsync();
        return AssignOids(topics, FirstTopicOid, step: 1, CreateTopicRelation);
    }

    private static CatalogRelation CreateTopicRelation(long oid, string name) =>
        new(oid, PgSchemas.Topics, name) { Topic = name, Comment = $"The records of the topic {name}" };

    private Source? FindSourceInSchema(string schema, string name) => schema switch
    {
        PgSchemas.Public => FindDeclaredSource(name),
        PgSchemas.Topics => GetOrGuessColumns(name)?.ToSource(Host.Schemas),
        _ => null,
    };

    private List<string> GetSchemasToSearch(string? schema) =>
        schema is null ? GetSearchPath(withImplicit: true) : [schema];

    /// <summary>ORDERS is shown as orders, unless another source has that name.</summary>
    private string GetDisplayName(string name)
    {
        var displayName = PgNames.ToDisplayName(name);
        return _sources.Sources.ContainsKey(displayName) ? name : displayName;
    }

    private Source? FindDeclaredSource(string name) => new[] { name, name.ToUpperInvariant() }
        .Select(_sources.Sources.GetValueOrDefault)
        .FirstOrDefault(source => source is not null && GetDisplayName(source.Name) == name)?.WithExactTypes();

    private long? FindOid(string schema, string name) => schema switch
    {
        PgSchemas.Public => Sources.FirstOrDefault(source => source.Name == name)?.Oid
            ?? TablesWithPrimaryKey.FirstOrDefault(relation => relation.KeyName == name)?.IndexOid,
        PgSchemas.Topics =>
            WaitForResult(_topicsByOid.Value).Values.FirstOrDefault(relation => relation.Name == name)?.Oid,
        _ => SystemTable.All.GetValueOrDefault((schema, name))?.Relation.Oid,
    };

    private string? FindRelationName(long oid)
    {
        if ((Find(oid) ?? FindByIndex(oid)) is not { } relation)
        {
            return null;
        }

        var name = PgNames.QuoteIfNeeded(relation.Oid == oid ? relation.Name : relation.KeyName);
        return IsVisible(relation) ? name : $"{relation.Schema}.{name}";
    }

    private TopicColumns? GetOrGuessColumns(string topic)
    {
        GuessMissingColumnsAsync([topic]).GetAwaiter().GetResult();
        return _guessedColumns[topic];
    }

    private async Task GuessMissingColumnsAsync(IEnumerable<string> topics)
    {
        var missing = topics.Where(topic => !_guessedColumns.ContainsKey(topic)).Distinct().ToList();
        if (missing.Count == 0)
        {
            return;
        }

        var guesses = await Host.GuessAsync(missing);
        foreach (var topic in missing)
        {
            _guessedColumns.TryAdd(topic, guesses.GetValueOrDefault(topic)?.ToColumns(topic));
        }
    }
}
