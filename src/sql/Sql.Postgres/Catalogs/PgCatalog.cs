using System.Collections.Concurrent;
using System.Globalization;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Catalogs.Topics;
using Milena.Sql.Postgres.Definitions;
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

    private const uint RelationOidRange = 1_000_000_000;

    // The OIDs of schemas, and those of checks and defaults, lie above those of topics.
    private const long FirstSchemaOid = 2_080_000_000;
    private const long FirstPartOid = 2_110_000_000;
    private const uint SmallOidRange = 20_000_000;

    private static readonly Dictionary<long, CatalogRelation> SystemByOid =
        SystemTable.All.Values.ToDictionary(table => table.Relation.Oid, table => table.Relation);

    private readonly Catalog _sources;
    private readonly Lazy<Dictionary<long, CatalogRelation>> _sourcesByOid;
    private readonly Lazy<Task<Dictionary<long, CatalogRelation>>> _topicsByOid;
    private readonly Lazy<Dictionary<string, long>> _schemaOids;
    private readonly Lazy<Dictionary<string, long>> _partOids;
    private readonly ConcurrentDictionary<string, TopicColumns?> _guessedColumns = [];

    /// <param name="sources">Only the streams and tables that are visible to the user.</param>
    public PgCatalog(Catalog sources, IPgSession session, ICatalogHost host)
    {
        _sources = sources;
        Session = session;
        Host = host;

        _sourcesByOid = new(ListDeclaredRelations);
        var schemaNames = sources.Schemas.Select(PgNames.ToDisplayName);
        _schemaOids = new(() => AssignOids(schemaNames, FirstSchemaOid, SmallOidRange));
        _partOids = new(() => AssignOids(Sources.SelectMany(ListPartNames), FirstPartOid, SmallOidRange));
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

    public IReadOnlyList<(long Oid, string Name, string? Comment)> Schemas =>
    [
        .. IsDump ? Dumps.Schemas : PgSchemas.All,
        .. _schemaOids.Value.Select(schema => (schema.Value, schema.Key, (string?)null)),
    ];

    /// <summary>The streams, tables and views.</summary>
    public IEnumerable<CatalogRelation> Sources => _sourcesByOid.Value.Values;

    /// <summary>The tables that have a primary key.</summary>
    public IEnumerable<CatalogRelation> TablesWithPrimaryKey => Sources.Where(relation => relation.KeyCount > 0);

    private string SearchPath => Session.Setting("search_path") ?? PgSchemas.Public;

    private PgRelationNames Names => new(_sources, SearchPath);

    /// <returns>0 if there is no such schema.</returns>
    public long GetSchemaOid(string name) => _schemaOids.Value.GetValueOrDefault(name, PgSchemas.OidOf(name));

    public long GetDefaultOid(CatalogRelation table, CatalogColumn column) =>
        _partOids.Value[GetPartName(table, column)];

    public long GetCheckOid(CatalogRelation table, CheckConstraint check) => _partOids.Value[GetPartName(table, check)];

    /// <summary>The relations that a view reads.</summary>
    public IEnumerable<CatalogRelation> ListInputs(CatalogRelation view)
    {
        var names = _sources.MadeOf.GetValueOrDefault(view.StoredName!, []);
        return names.Count == 0 ? [] : Sources.Where(relation => names.Contains(relation.StoredName));
    }

    /// <summary>Resolves the plain views and schemas in a pull query.</summary>
    /// <exception cref="SqlException">The views are too large.</exception>
    public Select Expand(Select select) =>
        select with { Expression = QueryExpansion.Expand(select.Expression!, _sources, SearchPath) };

    /// <summary>The existing schemas of <c>search_path</c>.</summary>
    /// <param name="withImplicit">Whether pg_catalog comes first if the setting does not name it.</param>
    public List<string> GetSearchPath(bool withImplicit)
    {
        var schemas = PgSchemas.Split(SearchPath, ',').Where(name => GetSchemaOid(name) != 0).ToList();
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

    public bool MayRead(CatalogRelation relation)
    {
        if (relation.PlainView is { } view)
        {
            return view.Topics.All(Host.MayRead);
        }

        return relation.Topic is null || Host.MayRead(relation.Topic);
    }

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
    private static Dictionary<string, long> AssignOids(IEnumerable<string> names, long first, uint range, int step = 1)
    {
        const uint FnvOffsetBasis = 2166136261;
        const uint FnvPrime = 16777619;
        var oids = new Dictionary<string, long>();
        var used = new HashSet<long>();
        foreach (var name in names.Order(StringComparer.Ordinal))
        {
            var nameHash = name.Aggregate(FnvOffsetBasis, (hash, letter) => unchecked((hash ^ letter) * FnvPrime));
            var slot = nameHash % range / step;
            var oid = first + (slot * step);
            while (!used.Add(oid))
            {
                oid += step;
            }

            oids[name] = oid;
        }

        return oids;
    }

    private static string GetPartName(CatalogRelation table, CatalogColumn column) =>
        $"{table.Oid} column {column.Name}";

    private static string GetPartName(CatalogRelation table, CheckConstraint check) =>
        $"{table.Oid} check {check.Name}";

    /// <summary>Blocks on the task, because the planner and SQL functions are synchronous.</summary>
    private static T WaitForResult<T>(Task<T> task) => task.GetAwaiter().GetResult();

    private static IEnumerable<string> ListPartNames(CatalogRelation table) => table.Columns
        .Where(column => column.Default is not null)
        .Select(column => GetPartName(table, column))
        .Concat(table.Checks.Select(check => GetPartName(table, check)));

    private Dictionary<long, CatalogRelation> ListDeclaredRelations()
    {
        // A relation uses four OIDs: for itself, its index, its key and its rule.
        var names = _sources.RelationNames.Where(name => !StagedNames.IsStaged(name));
        return AssignOids(names, FirstSourceOid, RelationOidRange, step: 4)
            .ToDictionary(named => named.Value, named => CreateDeclaredRelation(named.Value, named.Key));
    }

    private CatalogRelation CreateDeclaredRelation(long oid, string stored)
    {
        var (schema, name) = Names.Describe(stored);
        var relation = _sources.PlainViews.TryGetValue(stored, out var view)
            ? CatalogRelation.FromPlainView(oid, name, view, IsDump)
            : CatalogRelation.FromSource(oid, name, _sources.Sources[stored].WithExactTypes(), IsDump);
        return relation with { Schema = schema! };
    }

    private async Task<Dictionary<long, CatalogRelation>> ListTopicRelationsAsync()
    {
        var topics = IsDump ? [] : await Host.ListTopicsAsync();
        return AssignOids(topics, FirstTopicOid, RelationOidRange)
            .ToDictionary(named => named.Value, named => CreateTopicRelation(named.Value, named.Key));
    }

    private static CatalogRelation CreateTopicRelation(long oid, string name) =>
        new(oid, PgSchemas.Topics, name) { Topic = name, Comment = $"The records of the topic {name}" };

    private Source? FindSourceInSchema(string schema, string name) => schema switch
    {
        PgSchemas.Stored => FindDeclaredSource(name),
        PgSchemas.Topics => GetOrGuessColumns(name)?.ToSource(Host.Schemas),
        _ => FindDeclaredSource(Names.Find(new QualifiedName(schema, name))),
    };

    private List<string> GetSchemasToSearch(string? schema) =>
        schema is null ? GetSearchPath(withImplicit: true) : [schema];

    private Source? FindDeclaredSource(string? stored) =>
        stored is null ? null : _sources.Sources.GetValueOrDefault(stored)?.WithExactTypes();

    private long? FindOid(string schema, string name) => schema switch
    {
        _ when Names.HoldsRelations(schema) => FindDeclaredOid(schema, name),
        PgSchemas.Topics =>
            WaitForResult(_topicsByOid.Value).Values.FirstOrDefault(relation => relation.Name == name)?.Oid,
        _ => SystemTable.All.GetValueOrDefault((schema, name))?.Relation.Oid,
    };

    private long? FindDeclaredOid(string schema, string name) =>
        Sources.FirstOrDefault(relation => relation.Schema == schema && relation.Name == name)?.Oid
        ?? TablesWithPrimaryKey.FirstOrDefault(table => table.Schema == schema && table.KeyName == name)?.IndexOid;

    private string? FindRelationName(long oid)
    {
        if ((Find(oid) ?? FindByIndex(oid)) is not { } relation)
        {
            return null;
        }

        var name = PgNames.QuoteIfNeeded(relation.Oid == oid ? relation.Name : relation.KeyName);
        return IsVisible(relation) ? name : $"{PgNames.QuoteIfNeeded(relation.Schema)}.{name}";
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
