using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.SchemaRegistry.Api;
using Milena.Schemas;

namespace Milena.SchemaRegistry.Rules;

/// <summary>
/// Finds schemas under their subjects, and adds new versions. Decides only; <see cref="RegistryLog"/> writes.
/// </summary>
/// <param name="newId">Returns the id for a new schema in a context; null to assign ids sequentially.</param>
internal sealed class Registration(
    SchemaReader reader, Compatibility compatibility, Func<RegistryState, string, int>? newId = null)
{
    private const int MaxCachedSchemaChars = 64 << 10;

    /// <summary>
    /// Caches, per state and subject, the last registration that matched an existing version. Producers repeat the same
    /// request at every start. While the state is unchanged the response is too, so parsing can be skipped.
    /// </summary>
    private readonly ConditionalWeakTable<RegistryState, ConcurrentDictionary<string, Repetition>> _repeatedRegistrations = [];

    /// <param name="force">Registers a schema although it is incompatible, or seems to have a wrong tag.</param>
    /// <param name="removesRules">Whether the client has named the rules that the request lacks.</param>
    /// <returns>The version that the schema has, or gets.</returns>
    /// <exception cref="Http.RejectedException">
    /// The schema is invalid or incompatible, or the subject's mode forbids it.
    /// </exception>
    public WriteDecision<SchemaVersion> Register(
        RegistryState state,
        string subject,
        SchemaRequest request,
        bool normalize,
        bool force = false,
        bool removesRules = false)
    {
        var originalRequest = request;
        // Many clients send an empty reference list. Replace it with null, because the cache key compares lists by
        // identity and would never match.
        var comparableRequest = request.References is [] ? request with { References = null } : request;
        var cacheKey = (Request: comparableRequest, Normalize: normalize);
        if (_repeatedRegistrations.TryGetValue(state, out var repeated)
            && repeated.TryGetValue(subject, out var last)
            && last.CacheKey == cacheKey)
        {
            return new WriteDecision<SchemaVersion>(last.Version, []);
        }

        ValidateRequest(subject, request);
        request = ApplyTagChanges(request);
        var config = Levels.GetEffectiveConfig(state, subject);
        var mode = Levels.GetEffectiveMode(state, subject);
        normalize |= config.Normalize == true;

        // An existing registration succeeds in any mode, because producers register their schemas again at each start.
        if (!config.CompletesSchemas && FindRegistered(state, subject, request, normalize) is { } registered)
        {
            EncryptionGuard.RequireEncryptionKept(reader, state, originalRequest, registered);
            if (cacheKey.Request is { Schema.Length: <= MaxCachedSchemaChars, References: null, Metadata: null, RuleSet: null })
            {
                _repeatedRegistrations.GetOrCreateValue(state)[subject] = new Repetition(cacheKey, registered);
            }

            return new WriteDecision<SchemaVersion>(registered, []);
        }

        RequireModeAllowsRegistration(subject, mode, hasId: request.Id >= 0);
        var newVersion = state.VersionsOf(subject).Keys.LastOrDefault() + 1;
        if (!Levels.IsImportMode(mode))
        {
            var latest = state.LiveVersionsOf(subject).LastOrDefault();
            request = DataContract.Complete(InheritSchemaIfMissing(request, latest), config, latest, newVersion);
        }

        var parsed = SchemaReader.Parse(state, subject, request.SchemaType, RequireText(request), request.References);
        var schema = CreateCandidateVersion(state, subject, parsed, request, normalize);
        if (request.Version is null or 0
            && FindMatchingVersion(state, schema, parsed, normalize, withDeleted: false) is { } existing
            && AcceptsId(request, existing.Id))
        {
            EncryptionGuard.RequireEncryptionKept(reader, state, originalRequest, existing);
            return new WriteDecision<SchemaVersion>(existing, []);
        }

        if (Levels.IsImportMode(mode))
        {
            schema = schema with { Schema = ChooseImportedText(state, schema, parsed, request, normalize) };
        }
        else
        {
            SchemaReader.RequireLiveReferences(state, subject, request.References);
            if (request.Version > 0 && request.Version != newVersion)
            {
                throw RegistryErrors.InvalidSchema(
                    $"The subject's next version is {newVersion}, and the request says {request.Version}");
            }

            EncryptionGuard.RequireTagsUsed(originalRequest, schema, parsed);
            if (!force)
            {
                if (!removesRules)
                {
                    EncryptionGuard.RequireFieldsKept(reader, state, originalRequest, schema, parsed);
                }

                RequireCompatible(state, schema, parsed);
            }
        }

        var number = request.Version > 0 ? request.Version.Value : newVersion;
        schema = schema with { Version = number, Id = ChooseSchemaId(state, schema, request.Id) };
        if (schema is { Id: < 0 } or { Version: < 0 })
        {
            throw RegistryErrors.NotPermitted(
                $"Subject {subject} gets no further version: the highest id or version number is taken.");
        }

        EncryptionGuard.RequireEncryptionKept(reader, state, originalRequest, schema, isNew: true);
        if (!force && !Levels.IsImportMode(mode))
        {
            EncryptionGuard.RequireTagsSpelledAlike(schema, parsed);
        }

        return new WriteDecision<SchemaVersion>(schema, CreateRegistrationRecords(state, schema));
    }

    /// <summary>Registers a version of a subject again, with other tags, metadata or rules.</summary>
    /// <inheritdoc cref="Register" path="/returns"/>
    /// <inheritdoc cref="Register" path="/exception"/>
    public WriteDecision<SchemaVersion> ChangeTags(RegistryState state, string subject, int number, TagRequest request)
    {
        var editsRules = request.RulesToMerge is not null || request.RulesToRemove is not null;
        if (request.RuleSet is not null && editsRules)
        {
            throw RegistryErrors.InvalidRules("A request has either a ruleSet, or rulesToMerge and rulesToRemove.");
        }

        ContractShape.ValidateRules(request.RulesToMerge);
        var version = VersionNumber.Find(state, subject, number, withDeleted: false);
        var rules = request.RuleSet;
        if (editsRules)
        {
            rules = DataContract.MergeRules(state.LiveVersionsOf(subject).Last().RuleSet, request.RulesToMerge);
            if (request.RulesToRemove is { Count: > 0 } removed)
            {
                rules = DataContract.WithoutRules(rules, removed);
            }
        }

        return Register(
            state,
            subject,
            new SchemaRequest(
                version.Schema,
                version.SchemaType,
                version.References,
                // The version property must hold the number of the new version.
                DataContract.WithVersion(request.Metadata ?? version.Metadata, request.NewVersion ?? 0),
                rules ?? version.RuleSet,
                Version: request.NewVersion,
                SchemaTagsToAdd: request.TagsToAdd,
                SchemaTagsToRemove: request.TagsToRemove),
            normalize: false,
            removesRules: request.RulesToRemove is { Count: > 0 });
    }

    /// <summary>The version of the subject that has this schema.</summary>
    /// <exception cref="Http.RejectedException">The subject has none, or the schema is invalid.</exception>
    public SchemaVersion GetVersionBySchema(
        RegistryState state, string subject, SchemaRequest request, bool normalize, bool withDeleted)
    {
        var versions = withDeleted ? state.VersionsOf(subject).Values : state.LiveVersionsOf(subject);
        if (!versions.Any())
        {
            throw RegistryErrors.SubjectNotFound(subject);
        }

        RequireText(request);
        normalize |= Levels.GetEffectiveConfig(state, subject).Normalize == true;
        return LookUpSchema(state, subject, request, normalize, withDeleted)
            ?? throw RegistryErrors.SchemaNotInSubject(subject);
    }

    private static void ValidateRequest(string subject, SchemaRequest request)
    {
        if (!SubjectName.IsValid(subject))
        {
            throw RegistryErrors.InvalidSubject(subject);
        }

        if (request.PropagateSchemaTags == true)
        {
            throw RegistryErrors.Unsupported("'propagateSchemaTags'");
        }

        ContractShape.ValidateMetadata(request.Metadata);
        ContractShape.ValidateRules(request.RuleSet);
    }

    private void RequireCompatible(RegistryState state, SchemaVersion schema, ParsedSchema parsed)
    {
        var previous = state.LiveVersionsOf(schema.Subject);
        var problems = compatibility.FindProblems(state, schema.Subject, parsed, schema.Metadata, previous);
        if (problems.Count > 0)
        {
            throw RegistryErrors.Incompatible(schema.Subject, problems);
        }
    }

    private static List<KeyValuePair<RecordKey, byte[]?>> CreateRegistrationRecords(
        RegistryState state, SchemaVersion schema)
    {
        var records = new List<KeyValuePair<RecordKey, byte[]?>>();
        var versions = state.VersionsOf(schema.Subject);

        // An import may replace a version that has another id. Save the highest ids, or compaction would free that id.
        if (versions.TryGetValue(schema.Version, out var replaced) && replaced.Id != schema.Id)
        {
            records.Add(new(RecordKey.UsedIds, state.SerializeValue(RecordKey.UsedIds)));
        }

        records.Add(new(RecordKey.Of(schema.Key), RegistryState.ToBytes(schema)));

        // Remove soft-deleted versions with the same schema, which the new one replaces, unless other schemas reference
        // them.
        foreach (var old in versions.Values)
        {
            var isSuperseded = old.Deleted && old.Id == schema.Id && old.Version < schema.Version;
            if (isSuperseded && !state.ReferrersOf(old).Any())
            {
                records.Add(new(RecordKey.Of(old.Key), null));
            }
        }

        return records;
    }

    private static bool AcceptsId(SchemaRequest request, int id) => request.Id is null or < 0 || request.Id == id;

    /// <summary>
    /// The existing version that a registration would only repeat. If the request gives an id or a version, it must
    /// match.
    /// </summary>
    private SchemaVersion? FindRegistered(RegistryState state, string subject, SchemaRequest request, bool normalize)
    {
        if (string.IsNullOrWhiteSpace(request.Schema)
            || !state.LiveVersionsOf(subject).Any()
            || LookUpSchema(state, subject, request, normalize, withDeleted: false) is not { } found)
        {
            return null;
        }

        if (request.Version is null or 0 or VersionNumber.Latest)
        {
            return AcceptsId(request, found.Id) ? found : null;
        }

        // A schema may have been imported with several versions.
        if (request.Id != found.Id || !state.VersionsOf(subject).TryGetValue(request.Version.Value, out var version))
        {
            return null;
        }

        var isMatch = !version.Deleted && version.Id == found.Id;
        return isMatch ? version : null;
    }

    /// <summary>
    /// Looks a schema up as it was sent, and then with the metadata and rules that a registration would add.
    /// </summary>
    private SchemaVersion? LookUpSchema(
        RegistryState state, string subject, SchemaRequest request, bool normalize, bool withDeleted)
    {
        var parsed = SchemaReader.Parse(state, subject, request.SchemaType, request.Schema!, request.References);
        var schema = CreateCandidateVersion(state, subject, parsed, request, normalize);
        if (FindMatchingVersion(state, schema, parsed, normalize, withDeleted) is { } found)
        {
            return found;
        }

        var completed = DataContract.Complete(
            request,
            Levels.GetEffectiveConfig(state, subject),
            state.LiveVersionsOf(subject).LastOrDefault(),
            newVersion: null);
        return FindMatchingVersion(
            state,
            schema with { Metadata = completed.Metadata, RuleSet = completed.RuleSet },
            parsed,
            normalize,
            withDeleted);
    }

    private static SchemaVersion CreateCandidateVersion(
        RegistryState state, string subject, ParsedSchema parsed, SchemaRequest request, bool normalize)
    {
        IReadOnlyList<SchemaReference>? references = null;
        if (request.References is { Count: > 0 })
        {
            references = [.. request.References.Select(reference => state.PinReferenceVersion(subject, reference))];
        }

        var text = normalize ? parsed.NormalizedText : parsed.CanonicalText;
        return new SchemaVersion(
            subject,
            Version: 0,
            Id: 0,
            SchemaTypes.GetStoredName(parsed.Format),
            references,
            request.Metadata,
            request.RuleSet,
            text,
            Deleted: false);
    }

    /// <summary>A request without a schema reuses the latest one, and so changes only its metadata or rules.</summary>
    private static SchemaRequest InheritSchemaIfMissing(SchemaRequest request, SchemaVersion? latest)
    {
        if (!string.IsNullOrWhiteSpace(request.Schema) || latest is null)
        {
            return request;
        }

        return request with { Schema = latest.Schema, SchemaType = latest.SchemaType, References = latest.References };
    }

    private static SchemaRequest ApplyTagChanges(SchemaRequest request)
    {
        var changesTags = request.SchemaTagsToAdd is { Count: > 0 } || request.SchemaTagsToRemove is { Count: > 0 };
        if (!changesTags || SchemaTypes.Find(request.SchemaType) is not { } format)
        {
            return request;
        }

        var text = InlineTags.Change(format, RequireText(request), request.SchemaTagsToAdd, request.SchemaTagsToRemove);
        return request with { Schema = text };
    }

    private static string RequireText(SchemaRequest request)
    {
        if (string.IsNullOrWhiteSpace(request.Schema))
        {
            throw RegistryErrors.InvalidSchema(
                "The field 'schema' is missing or empty. Put the schema's text there, as a JSON string.");
        }

        return request.Schema;
    }

    /// <summary>
    /// An import keeps the text that was sent, because the guid is a hash of it and records may carry that guid. If the
    /// id already has an equivalent schema with different formatting, the stored text wins: one id has one text.
    /// </summary>
    /// <remarks>
    /// A Protobuf descriptor in Base64 and a byte order mark are not kept, because clients could not parse them.
    /// </remarks>
    private string ChooseImportedText(
        RegistryState state, SchemaVersion schema, ParsedSchema parsed, SchemaRequest request, bool normalize)
    {
        var id = new ContextId(SubjectName.ContextOf(schema.Subject), request.Id!.Value);
        if (state.ById.GetValueOrDefault(id) is [var other, ..]
            && HasEquivalentText(state, schema, parsed, other, normalize))
        {
            return other.Schema;
        }

        if (Base64.IsValid(request.Schema))
        {
            return parsed.CanonicalText;
        }

        return request.Schema!.TrimStart('\uFEFF');
    }

    private SchemaVersion? FindMatchingVersion(
        RegistryState state, SchemaVersion schema, ParsedSchema parsed, bool normalize, bool withDeleted)
    {
        var versions = state.VersionsOf(schema.Subject).Values.Where(version => withDeleted || !version.Deleted)
            .Reverse()
            .ToList();
        if (state.Ids.TryGetValue(SchemaFingerprint.Of(schema), out var id)
            && versions.Find(version => version.Id == id) is { } exactMatch)
        {
            return exactMatch;
        }

        var match = FindByText(normalized: false);
        if (match is null && normalize)
        {
            match = FindByText(normalized: true);
        }

        return match;

        SchemaVersion? FindByText(bool normalized) => versions.Find(
            version => version.Type == schema.Type
                && DataContract.IsSame(schema, version)
                && HasEquivalentText(state, schema, parsed, version, normalized));
    }

    /// <summary>
    /// Whether a version has the same schema, written differently. Other registries may order properties differently,
    /// imported schemas are not normalized, and serializers send a schema with its references inlined.
    /// </summary>
    private bool HasEquivalentText(
        RegistryState state, SchemaVersion schema, ParsedSchema parsed, SchemaVersion version, bool normalized)
    {
        if (state.ReferencesOf(schema).SequenceEqual(state.ReferencesOf(version)))
        {
            var stored = reader.TryRead(state, version);
            if (normalized)
            {
                return stored?.NormalizedText == parsed.NormalizedText;
            }

            return stored?.CanonicalText == parsed.CanonicalText;
        }

        return schema.References is null
            && reader.TryRead(state, version)?.TextAs(SchemaReader.Resolved) == parsed.TextAs(SchemaReader.Resolved);
    }

    private static void RequireModeAllowsRegistration(string subject, string mode, bool hasId)
    {
        if (mode is Levels.ReadOnly or Levels.ReadOnlyOverride)
        {
            throw RegistryErrors.NotPermitted(
                $"The subject '{subject}' takes no schemas in the mode {mode}. Set the mode READWRITE first.");
        }

        if (hasId && !Levels.IsImportMode(mode))
        {
            throw RegistryErrors.NotPermitted(
                $"The request has an 'id', but the registry assigns the ids of '{subject}' in the mode {mode}. Remove 'id', or set the mode IMPORT.");
        }

        if (!hasId && mode != Levels.ReadWrite)
        {
            throw RegistryErrors.NotPermitted(
                $"The request has no 'id', which the subject '{subject}' needs in the mode {mode}. Add it, or set the mode READWRITE.");
        }
    }

    private int ChooseSchemaId(RegistryState state, SchemaVersion schema, int? requestedId)
    {
        var context = SubjectName.ContextOf(schema.Subject);
        if (requestedId is null or < 0)
        {
            if (state.Ids.TryGetValue(SchemaFingerprint.Of(schema), out var existingId))
            {
                return existingId;
            }

            return newId?.Invoke(state, context) ?? state.NextId(context);
        }

        if (state.ById.GetValueOrDefault(new ContextId(context, requestedId.Value)) is [var other, ..]
            && SchemaFingerprint.Of(other) != SchemaFingerprint.Of(schema))
        {
            throw RegistryErrors.NotPermitted(
                $"The id {requestedId} belongs to another schema. Import this one with a free id.");
        }

        return requestedId.Value;
    }

    private sealed record Repetition((SchemaRequest Request, bool Normalize) CacheKey, SchemaVersion Version);
}
