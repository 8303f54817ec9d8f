namespace Milena.Schemas.Serdes;

/// <summary>
/// A client for any schema registry that has Confluent's HTTP API. Thread-safe; create one per application.
/// </summary>
/// <remarks>To create serializers for <c>Milena.Client</c> from it, see <see cref="SchemaSerdes"/>.</remarks>
public sealed class SchemaRegistryClient : ISchemaRegistry, IDisposable
{
    private const int MaxReferences = 1000;
    private const int InvalidSchema = 42201;
    private const string ContextMarker = ":.";

    private readonly RegistryConnection _connection;
    private readonly SharedResults<(string Context, int Id), RegisteredSchema> _byId;
    private readonly SharedResults<(string Subject, int Id), RegisteredSchema> _bySubjectAndId;
    private readonly SharedResults<Guid, RegisteredSchema> _byGuid;
    private readonly SharedResults<(string Subject, int Version), RegisteredSchema> _byVersion;
    private readonly SharedResults<(string Subject, int Version), RegisteredSchema> _byVersionIncludingDeleted;
    private readonly SharedResults<(string Subject, int Version), SchemaResponse> _references;
    private readonly SharedResults<string, RegisteredSchema> _latest;
    private readonly SharedResults<(string Subject, string Query), RegisteredSchema> _byMetadata;

    /// <summary>Creates a client. It does not connect before the first call.</summary>
    /// <param name="urls">
    /// The comma-separated URLs of the registry's servers, such as <c>http://localhost:8081</c>. If a server cannot
    /// respond, the next one is asked.
    /// </param>
    /// <exception cref="FormatException">A URL cannot be used.</exception>
    public SchemaRegistryClient(string urls, SchemaRegistryOptions? options = null)
    {
        options ??= new SchemaRegistryOptions();
        _connection = new RegistryConnection(urls, options);
        _byId = new(options.Time, revalidateAfter: options.RevalidateAfter);
        _bySubjectAndId = new(options.Time, revalidateAfter: options.RevalidateAfter);
        _byGuid = new(options.Time);
        _byVersion = new(options.Time, revalidateAfter: options.RevalidateAfter);
        _byVersionIncludingDeleted = new(options.Time);
        _references = new(options.Time);
        TimeSpan? latestMaxAge = options.RevalidateAfter is null ? options.LatestMaxAge : null;
        _latest = new(options.Time, latestMaxAge, options.RevalidateAfter);
        _byMetadata = new(options.Time, options.LatestMaxAge);
        Keys = new KeyCache(new KeyRegistry(_connection, options), options);
    }

    /// <summary>The data keys that all serializers of this client share.</summary>
    internal KeyCache Keys { get; }

    /// <summary>Gets the schema with an id, and caches it.</summary>
    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        _byId.GetAsync((GetContextPrefix(subject), id), key => FetchByIdAsync(key.Context, key.Id), cancellation);

    /// <summary>Gets the schema with a GUID, and caches it.</summary>
    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        _byGuid.GetAsync(guid, FetchByGuidAsync, cancellation);

    /// <summary>
    /// Gets a version of a subject. The newest is cached for <see cref="SchemaRegistryOptions.LatestMaxAge"/>.
    /// </summary>
    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default)
    {
        if (version is not { } number)
        {
            return _latest.GetAsync(subject, key => FetchVersionAsync(key, "latest"), cancellation);
        }

        return _byVersion.GetAsync(
            (subject, number), key => FetchVersionAsync(key.Subject, $"{key.Version}"), cancellation);
    }

    /// <summary>
    /// Gets the newest version with these properties, and caches it for
    /// <see cref="SchemaRegistryOptions.LatestMaxAge"/>.
    /// </summary>
    /// <inheritdoc/>
    public ValueTask<RegisteredSchema> GetLatestWithMetadataAsync(
        string subject, IReadOnlyDictionary<string, string> properties, CancellationToken cancellation = default)
    {
        var parameters = properties.Select(
            property => $"key={EscapeForUrl(property.Key)}&value={EscapeForUrl(property.Value)}");
        var query = string.Join('&', parameters);
        return _byMetadata.GetAsync(
            (subject, query), key => FetchByMetadataAsync(key.Subject, key.Query), cancellation);
    }

    /// <inheritdoc/>
    public async ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var response = await _connection.SendAsync(
            $"/subjects/{EscapeForUrl(subject)}{GetNormalizeQuery(normalize)}", CreateRequest(schema), cancellation)
            .ConfigureAwait(false);
        return await ParseResponseAsync(response, GetContextPrefix(subject))
            .WaitAsync(cancellation)
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var response = await _connection.SendAsync(
            $"/subjects/{EscapeForUrl(subject)}/versions{GetNormalizeQuery(normalize)}",
            CreateRequest(schema),
            cancellation)
            .ConfigureAwait(false);
        // Older registries return only the id.
        var completeResponse = response with
        {
            Subject = subject,
            Schema = response.Schema ?? schema.Text,
            SchemaType = response.Schema is null ? FormatSchemaType(schema.Format) : response.SchemaType,
            References = response.References ?? schema.References
        };
        return await ParseResponseAsync(completeResponse, GetContextPrefix(subject))
            .WaitAsync(cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Gets a version even if it was soft-deleted, because data that was written with it may still exist.
    /// </summary>
    internal ValueTask<RegisteredSchema> GetVersionIncludingDeletedAsync(string subject, int version) =>
        _byVersionIncludingDeleted.GetAsync(
            (subject, version),
            key => FetchVersionAsync(key.Subject, $"{key.Version}?deleted=true"),
            CancellationToken.None);

    /// <summary>Gets the schema of a record. A registry may find the subject, and so the id, in any context.</summary>
    internal ValueTask<RegisteredSchema> GetInSubjectAsync(int id, string subject, CancellationToken cancellation) =>
        _bySubjectAndId.GetAsync((subject, id), key => FetchInSubjectAsync(key.Subject, key.Id), cancellation);

    /// <summary>Gets the settings that apply to a subject: its own, or else those of the whole registry.</summary>
    internal Task<SchemaResponse> GetConfigAsync(string subject) =>
        SendSharedRequestAsync($"/config/{EscapeForUrl(subject)}?defaultToGlobal=true");

    /// <summary>Closes the connections. Not needed if the client lives as long as the application.</summary>
    public void Dispose() => _connection.Dispose();

    private async Task<RegisteredSchema> FetchByIdAsync(string context, int id)
    {
        var query = context.Length > 0 ? $"?subject={EscapeForUrl(context)}" : "";
        var response = await SendSharedRequestAsync($"/schemas/ids/{id}{query}").ConfigureAwait(false);
        return await ParseResponseAsync(response, context, id).ConfigureAwait(false);
    }

    private async Task<RegisteredSchema> FetchInSubjectAsync(string subject, int id)
    {
        SchemaResponse response;
        try
        {
            response = await SendSharedRequestAsync($"/schemas/ids/{id}?subject={EscapeForUrl(subject)}")
                .ConfigureAwait(false);
        }
        catch (RegistryException e) when (e.ErrorCode is 403 or (>= 40300 and < 42300))
        {
            // A registry may refuse a subject that lacks the id, as when the record was copied from another topic.
            return await GetAsync(id, subject).ConfigureAwait(false);
        }

        return await ParseResponseAsync(response, GetContextPrefix(response.Subject ?? subject), id)
            .ConfigureAwait(false);
    }

    private async Task<RegisteredSchema> FetchByGuidAsync(Guid guid)
    {
        var response = await SendSharedRequestAsync($"/schemas/guids/{guid}").ConfigureAwait(false);
        var schema = await ParseResponseAsync(response, context: "", id: 0).ConfigureAwait(false);
        return schema with { Guid = guid };
    }

    private async Task<RegisteredSchema> FetchVersionAsync(string subject, string version)
    {
        var response = await SendSharedRequestAsync(GetVersionPath(subject, version)).ConfigureAwait(false);
        return await ParseResponseAsync(response, GetContextPrefix(subject)).ConfigureAwait(false);
    }

    private async Task<RegisteredSchema> FetchByMetadataAsync(string subject, string query)
    {
        var response =
            await SendSharedRequestAsync($"/subjects/{EscapeForUrl(subject)}/metadata?{query}").ConfigureAwait(false);
        return await ParseResponseAsync(response, GetContextPrefix(subject)).ConfigureAwait(false);
    }

    // Several callers may wait for the same request, so none of them can cancel it. The request has its own timeout.
    private Task<SchemaResponse> SendSharedRequestAsync(string path) =>
        _connection.SendAsync(path, body: null, CancellationToken.None);

    /// <param name="id">The schema id to use if the response does not include one.</param>
    private async Task<RegisteredSchema> ParseResponseAsync(SchemaResponse response, string context, int? id = null)
    {
        if (ParseSchemaType(response.SchemaType) is not { } format)
        {
            throw new RegistryException(
                0, $"The registry has a schema of the type {response.SchemaType}, which this client does not know.");
        }

        if (response.Schema is not { } text || (response.Id ?? id) is not { } schemaId)
        {
            throw new RegistryException(0, "The registry has responded without a schema or its id.");
        }

        var references = await LoadReferencesAsync(response.References, context).ConfigureAwait(false);
        try
        {
            var schema = ParsedSchema.Parse(format, text, references, isRegistered: true);
            return new RegisteredSchema(schemaId, response.Guid, response.Subject, response.Version, schema)
            {
                Rules = SchemaRules.Of(response.Metadata, response.RuleSet),
                Metadata = SchemaRules.OfMetadata(response.Metadata),
            };
        }
        catch (InvalidSchemaException e)
        {
            throw new RegistryException(
                InvalidSchema, $"The registry's schema {schemaId} cannot be read: {e.Message}", e);
        }
    }

    /// <summary>
    /// Loads the schemas that a schema refers to. Each is loaded once, even if several schemas refer to it.
    /// </summary>
    private async Task<IReadOnlyList<ReferencedSchema>> LoadReferencesAsync(
        IReadOnlyList<SchemaReference>? references, string context)
    {
        if (references is null or [])
        {
            return [];
        }

        var loaded = new Dictionary<(string, int), ReferencedSchema>();
        var path = new HashSet<(string, int)>();
        return await LoadLevelAsync(references).ConfigureAwait(false);

        async Task<IReadOnlyList<ReferencedSchema>> LoadLevelAsync(IReadOnlyList<SchemaReference> level)
        {
            var schemas = new List<ReferencedSchema>(level.Count);
            foreach (var reference in level)
            {
                schemas.Add(await LoadReferenceAsync(reference).ConfigureAwait(false));
            }

            return schemas;
        }

        async Task<ReferencedSchema> LoadReferenceAsync(SchemaReference reference)
        {
            // A subject name without a context belongs to the context of the schema that refers to it.
            var hasContext = reference.Subject.StartsWith(ContextMarker, StringComparison.Ordinal);
            var qualifiedSubject = hasContext ? reference.Subject : context + reference.Subject;
            var key = (Subject: qualifiedSubject, reference.Version);
            if (loaded.TryGetValue(key, out var loadedSchema))
            {
                return loadedSchema with { Name = reference.Name };
            }

            var isCircular = !path.Add(key);
            if (isCircular || path.Count + loaded.Count > MaxReferences)
            {
                throw new RegistryException(
                    InvalidSchema,
                    $"The references of a schema are circular, or more than {MaxReferences}, "
                    + $"at version {reference.Version} of '{reference.Subject}'.");
            }

            // A soft-deleted schema is still needed by the schemas that refer to it.
            var response =
                await _references.GetAsync(
                    key,
                    key => SendSharedRequestAsync(GetVersionPath(key.Subject, $"{key.Version}?deleted=true")),
                    CancellationToken.None)
                .ConfigureAwait(false);
            var text = response.Schema ?? throw new RegistryException(
                0,
                $"The registry has responded without the schema of version {reference.Version} of '{reference.Subject}'.");
            var nestedReferences = await LoadLevelAsync(response.References ?? []).ConfigureAwait(false);
            var schema = new ReferencedSchema(reference.Name, text, nestedReferences);
            path.Remove(key);
            loaded[key] = schema;
            return schema;
        }
    }

    private static SchemaRequest CreateRequest(SchemaDefinition schema) =>
        new(schema.Text, FormatSchemaType(schema.Format), schema.References.Count > 0 ? schema.References : null);

    private static string GetVersionPath(string subject, string version) =>
        $"/subjects/{EscapeForUrl(subject)}/versions/{version}";

    private static string EscapeForUrl(string text) => Uri.EscapeDataString(text);

    private static string GetNormalizeQuery(bool normalize) => normalize ? "?normalize=true" : "";

    /// <summary>
    /// The context prefix of a subject's name, such as <c>:.production:</c>; empty for the default context.
    /// </summary>
    private static string GetContextPrefix(string? subject)
    {
        if (subject is null || !subject.StartsWith(ContextMarker, StringComparison.Ordinal))
        {
            return "";
        }

        var closingColon = subject.IndexOf(':', ContextMarker.Length);
        return closingColon > ContextMarker.Length ? subject[..(closingColon + 1)] : "";
    }

    private static string? FormatSchemaType(SchemaFormat format) =>
        format == SchemaFormat.Avro ? null : format.ToString().ToUpperInvariant();

    private static SchemaFormat? ParseSchemaType(string? name) => name switch
    {
        null or "AVRO" => SchemaFormat.Avro,
        "JSON" => SchemaFormat.Json,
        "PROTOBUF" => SchemaFormat.Protobuf,
        _ => null,
    };
}
