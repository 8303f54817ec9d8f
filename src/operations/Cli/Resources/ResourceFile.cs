using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Operations.Resources;
using Milena.Operations.Schemas;
using Milena.Operations.Sql;
using Milena.Platform.Text;
using TextPlace = Milena.Platform.Text.TextPlace;

namespace Milena.Cli.Resources;

/// <summary>Reads a file with resources. <see cref="ResourceWriter"/> writes one.</summary>
internal sealed class ResourceFile
{
    private static readonly string[] SchemaKeys = ["type", "schema", "references", "metadata", "rule-set"];

    private readonly List<FileMistake> _errors = [];
    private readonly string _folder;

    private ResourceFile(string path) => _folder = Path.GetDirectoryName(path) ?? "";

    /// <summary>
    /// The YAML keys under which an ACL lists resource names. The cluster is absent, because it has no name.
    /// </summary>
    public static IReadOnlyDictionary<string, AclResourceType> RuleKeys { get; } = new Dictionary<string, AclResourceType>
    {
        ["topics"] = AclResourceType.Topic,
        ["groups"] = AclResourceType.Group,
        ["transactional-ids"] = AclResourceType.TransactionalId,
        ["delegation-tokens"] = AclResourceType.DelegationToken,
        ["users"] = AclResourceType.User,
    };

    /// <exception cref="CommandException">
    /// The file cannot be read, or has mistakes. The message has a line for each.
    /// </exception>
    public static ResourceSet Read(string path)
    {
        var file = new ResourceFile(path);
        var set = file.ReadOrRecordError(() => file.ReadResourceSet(UserFiles.Read(path, YamlValue.Parse)));
        if (file._errors.Count != 0)
        {
            var lines = file._errors.OrderBy(mistake => mistake.Line)
                .Select(mistake => $"{path}, line {mistake.Line}: {mistake.Message}")
                .Distinct();
            throw new CommandException(string.Join('\n', lines));
        }

        return set!;
    }

    private static T? ReadOptional<T>(Dictionary<string, YamlValue> fields, string key, Func<YamlValue, T> read) =>
        fields.TryGetValue(key, out var value) ? read(value) : default;

    private static YamlValue GetRequired(YamlValue owner, Dictionary<string, YamlValue> fields, string key) =>
        fields.GetValueOrDefault(key) ?? throw owner.CreateError($"The key '{key}' is missing.");

    private static string ReadName(YamlValue value)
    {
        if (value.Text.Length <= 0)
        {
            throw value.CreateError($"'{value.Name}' is empty.");
        }

        return value.Text;
    }

    private static bool ReadBoolean(YamlValue value) => value.OneOf("true", "false") == "true";

    private static string ReadCompatibility(YamlValue value) => value.OneOf(RegistrySetting.Compatibility.Values);

    private static List<RuleResource> ReadAcls(YamlValue rule)
    {
        var fields = rule.Fields(["user", "allow", "deny", .. RuleKeys.Keys, "cluster", "prefixed", "host"]);
        if (fields.ContainsKey("allow") == fields.ContainsKey("deny"))
        {
            throw rule.CreateError("An ACL has either 'allow' or 'deny'.");
        }

        var user = ReadName(GetRequired(rule, fields, "user"));
        var host = ReadOptional(fields, "host", ReadName) ?? "*";
        var allows = fields.ContainsKey("allow");
        var permission = allows ? AclPermission.Allow : AclPermission.Deny;
        var operations = allows ? fields["allow"] : fields["deny"];
        var scope = new AccessScope
        {
            Topics = ReadNames("topics"),
            Groups = ReadNames("groups"),
            TransactionalIds = ReadNames("transactional-ids"),
            IncludesCluster = ReadOptional(fields, "cluster", ReadBoolean),
            ArePrefixes = ReadOptional(fields, "prefixed", ReadBoolean),
        };

        // AccessScope cannot express delegation tokens or users. So create group ACLs for those names, and then change
        // their resource type.
        List<AclRule> acls = [];
        foreach (var (key, type) in RuleKeys)
        {
            var isTokenOrUser = type is AclResourceType.DelegationToken or AclResourceType.User;
            if (isTokenOrUser && ReadNames(key) is { Count: > 0 } names)
            {
                var groupAcls = CreateAcls(new() { Groups = names, ArePrefixes = scope.ArePrefixes });
                acls.AddRange(groupAcls.Select(acl => acl with { ResourceType = type }));
            }
        }

        var hasOnlyTokensAndUsers = scope.IsEmpty && acls.Count > 0;
        if (!hasOnlyTokensAndUsers)
        {
            acls.InsertRange(0, CreateAcls(scope));
        }

        return [.. acls.Select(acl => new RuleResource(acl, rule.Line))];

        List<string> ReadNames(string key) =>
            ReadOptional(fields, key, names => names.Items.Select(ReadName).ToList()) ?? [];

        IReadOnlyList<AclRule> CreateAcls(AccessScope aclScope)
        {
            try
            {
                return AccessGrant.RulesFor(
                    user, operations.Items.Select(word => word.Text), aclScope, permission, host);
            }
            catch (FormatException e)
            {
                throw operations.CreateError(e.Message);
            }
        }
    }

    private static QuotaResource ReadQuota(YamlValue quota)
    {
        var fields = quota.Fields("user", "client-id", "ip", "limits");
        var entity = new QuotaEntity(
            ReadOptional(fields, "user", ReadName),
            ReadOptional(fields, "client-id", ReadName),
            ReadOptional(fields, "ip", ReadName));
        var limits = GetRequired(quota, fields, "limits").Fields(AccessAdministration.QuotasOf(entity));
        if (entity == new QuotaEntity())
        {
            throw quota.CreateError("Say whose quota it is: user, client-id, both, or ip.");
        }

        return new(entity, limits.ToDictionary(limit => limit.Key, limit => ReadNumber(limit.Value)), quota.Line);

        static double ReadNumber(YamlValue value)
        {
            if (!double.TryParse(value.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
                || !double.IsFinite(number))
            {
                throw value.CreateError($"'{value.Name}' is a number.");
            }

            return number;
        }
    }

    private static SchemaLink ReadSchemaReference(YamlValue link)
    {
        var fields = link.Fields("name", "subject", "version");
        return new(
            ReadName(GetRequired(link, fields, "name")),
            ReadName(GetRequired(link, fields, "subject")),
            fields.GetValueOrDefault("version")?.Count);
    }

    private ResourceSet ReadResourceSet(YamlValue root)
    {
        if (!root.IsMap)
        {
            throw root.CreateError("The file has no section, such as 'topics:'.");
        }

        var fields = root.Fields([.. ResourceServers.Kinds, "registry"]);
        var set = new ResourceSet
        {
            Cluster = ReadSection(
                "cluster", cluster => new SettingsResource("", ReadSettings(cluster.Fields("settings")), cluster.Line)),
            Topics = ReadMapSection("topics", ReadTopic),
            Groups = ReadMapSection(
                "groups",
                group => new SettingsResource(group.Name, ReadSettings(group.Fields("settings")), group.Line)),
            Users = ReadMapSection("users", ReadUser),
            Rules = ReadListSection("rules", ReadAcls)?.SelectMany(rules => rules).ToList(),
            Quotas = ReadListSection("quotas", ReadQuota),
            Compatibility = ReadSection(
                "registry",
                registry => ReadOptional(registry.Fields("compatibility"), "compatibility", ReadCompatibility)),
            Schemas = ReadMapSection("schemas", ReadSubject),
            Connectors = ReadMapSection("connectors", ReadConnector),
            Sql = ReadSection("sql", sql => (sql.IsMap ? [sql] : sql.Items).SelectMany(ReadStatements).ToList()),
        };
        ReportDuplicateQuotas(set.Quotas ?? []);
        return set;

        T? ReadSection<T>(string key, Func<YamlValue, T?> read)
            where T : class => ReadOrRecordError(() => ReadOptional(fields, key, read));

        List<T>? ReadMapSection<T>(string key, Func<YamlValue, T> read)
            where T : class => ReadSection(key, section => ReadEntries(section, read));

        List<T>? ReadListSection<T>(string key, Func<YamlValue, T> read)
            where T : class => ReadSection(key, section => ReadEach(section.Items, read));
    }

    private void ReportDuplicateQuotas(IEnumerable<QuotaResource> quotas)
    {
        foreach (var entityQuotas in quotas.GroupBy(quota => quota.Entity))
        {
            var firstLine = entityQuotas.First().Line;
            foreach (var duplicate in entityQuotas.Skip(1))
            {
                _errors.Add(new FileMistake(duplicate.Line, $"Line {firstLine} already has the quota of these names."));
            }
        }
    }

    private List<T> ReadEntries<T>(YamlValue map, Func<YamlValue, T> read)
        where T : class
    {
        return ReadEach(map.Entries.Select(entry => entry.Value), value =>
        {
            if (value.Name.Length == 0)
            {
                throw value.CreateError("The name is empty.");
            }

            return read(value);
        });
    }

    private List<T> ReadEach<T>(IEnumerable<YamlValue> values, Func<YamlValue, T> read)
        where T : class => [.. values.Select(value => ReadOrRecordError(() => read(value))).OfType<T>()];

    /// <summary>Records an error and continues, so that one run reports the errors of all resources.</summary>
    private T? ReadOrRecordError<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (FileMistake mistake)
        {
            _errors.Add(mistake);
            return null;
        }
    }

    private TopicResource ReadTopic(YamlValue topic)
    {
        var fields = topic.Fields("partitions", "replicas", "settings");
        var partitions = fields.GetValueOrDefault("partitions")?.Count;
        var replicas = fields.GetValueOrDefault("replicas")?.Count;
        if (!TopicNames.TryValidate(topic.Name, out var reason))
        {
            throw topic.CreateError($"{reason}");
        }

        if (replicas > short.MaxValue)
        {
            throw fields["replicas"].CreateError($"'replicas' is at most {short.MaxValue}.");
        }

        return new(topic.Name, partitions, replicas, ReadSettings(fields), topic.Line);
    }

    private UserResource ReadUser(YamlValue user)
    {
        var fields = user.Fields("password", "mechanisms");
        var password = ResolveValue(GetRequired(user, fields, "password"));
        string[] supportedNames = [.. AccessAdministration.Mechanisms.Select(AccessAdministration.NameOf)];
        var names = ReadOptional(
            fields, "mechanisms", list => list.Items.Select(item => item.OneOf(supportedNames)).ToList());
        if (password.Source is null)
        {
            throw fields["password"].CreateError(
                "A password does not stand in the file. Write {env: NAME} or {file: PATH}.");
        }

        if (names is [])
        {
            throw fields["mechanisms"].CreateError("A user needs a mechanism.");
        }

        var mechanisms = AccessAdministration.Mechanisms
            .Where(mechanism => names is null || names.Contains(AccessAdministration.NameOf(mechanism)));
        return new(user.Name, password, [.. mechanisms], user.Line);
    }

    private SubjectResource ReadSubject(YamlValue subject)
    {
        var fields = subject.Fields(["compatibility", "versions", .. SchemaKeys]);
        if (fields.ContainsKey("versions")
            && fields.Values.FirstOrDefault(value => SchemaKeys.Contains(value.Name)) is { } misplaced)
        {
            throw misplaced.CreateError($"'{misplaced.Name}' belongs into each of the versions.");
        }

        List<SchemaResource> versions = [];
        if (fields.TryGetValue("versions", out var list))
        {
            versions.AddRange(
                list.Items.Select(version => ReadSchema(version, version.Fields(["version", .. SchemaKeys]))));
        }
        else if (SchemaKeys.Any(fields.ContainsKey))
        {
            versions.Add(ReadSchema(subject, fields));
        }

        var numbered = versions.FindAll(version => version.Number is not null);
        foreach (var (previous, next) in numbered.Zip(numbered.Skip(1)))
        {
            if (next.Number <= previous.Number)
            {
                throw new FileMistake(next.Line, "The numbers of versions go up.");
            }
        }

        return new(subject.Name, ReadOptional(fields, "compatibility", ReadCompatibility), versions, subject.Line);
    }

    private SchemaResource ReadSchema(YamlValue schema, Dictionary<string, YamlValue> fields)
    {
        var format = ReadOptional(fields, "type", type => type.OneOf("AVRO", "JSON", "PROTOBUF")) ?? "AVRO";
        var definition = GetRequired(schema, fields, "schema");
        return new(
            fields.GetValueOrDefault("version")?.Count,
            format,
            // Only Protobuf needs the check for lines swallowed by a comment. A JSON schema truncated that way is
            // invalid, so the registry rejects it.
            format == "PROTOBUF" ? ReadCode(definition, Comments.Json) : ReadTextOrFile(definition),
            ReadOptional(fields, "references", links => links.Items.Select(ReadSchemaReference).ToList()) ?? [],
            ReadOptional(fields, "metadata", ReadJsonObject),
            ReadOptional(fields, "rule-set", ReadJsonObject),
            schema.Line);
    }

    /// <summary>
    /// Reads a schema's metadata or rule set, which comes from an environment variable if it has secrets.
    /// </summary>
    private string ReadJsonObject(YamlValue value)
    {
        var isVariable = value.IsMap && value.Entries is [("env", _)];
        string text;
        if (isVariable)
        {
            // The variable is required, because the whole object is needed to match this version with registered ones.
            var variable = ResolveValue(value);
            text = variable.Text
                ?? throw value.CreateError($"'{value.Name}' is needed, and {variable.Source} does not exist.");
        }
        else
        {
            text = ReadTextOrFile(value);
        }

        try
        {
            if (JsonNode.Parse(text, documentOptions: new() { AllowDuplicateProperties = false })
                is not JsonObject json)
            {
                throw value.CreateError($"'{value.Name}' is the text of a JSON object.");
            }

            return json.ToJsonString();
        }
        catch (JsonException e)
        {
            var ending = isVariable ? "." : $": {TextPlace.ReasonOf(e)}";
            throw value.CreateError($"'{value.Name}' is no JSON{ending}");
        }
    }

    private ConnectorResource ReadConnector(YamlValue connector)
    {
        var fields = connector.Fields("state", "settings");
        var settings = ReadSettings(fields);
        if (settings.Remove("name", out var name) && name.Text != connector.Name)
        {
            throw connector.CreateError("The setting 'name' differs from the connector's name. Leave it out.");
        }

        return new(
            connector.Name,
            ReadOptional(fields, "state", state => state.OneOf("running", "paused", "stopped").ToUpperInvariant()),
            settings,
            connector.Line);
    }

    private IEnumerable<SqlResource> ReadStatements(YamlValue script)
    {
        var text = ReadCode(script, Comments.Sql);
        return SqlScript.Split(text).Select(statement => new SqlResource(statement.Text, GetLine(statement.Start)));

        // A map is a {file: PATH} reference. All statements from that file report the line of the reference.
        int GetLine(int position) =>
            script.IsMap ? script.Line : script.TextLine + TextPlace.Of(text, position).Line - 1;
    }

    private Dictionary<string, Given> ReadSettings(Dictionary<string, YamlValue> fields) =>
        ReadOptional(
            fields,
            "settings",
            settings => settings.Entries.ToDictionary(entry => entry.Key, entry => ResolveValue(entry.Value)))
        ?? [];

    private Given ResolveValue(YamlValue value)
    {
        if (!value.IsMap)
        {
            return new(value.Text);
        }

        // A CI pipeline passes a missing secret as an empty variable, which would overwrite the cluster's secret.
        var resolved = ReadVariableOrFile(value);
        if (resolved.Text is "")
        {
            throw value.CreateError($"'{value.Name}' comes from {resolved.Source}, which is empty.");
        }

        return resolved;
    }

    private Given ReadVariableOrFile(YamlValue value) => value.Entries switch
    {
        [("env", var name)] => new(Environment.GetEnvironmentVariable(ReadName(name)), $"the variable {name.Text}"),
        // Editors and echo append a line break, which is not part of the value.
        [("file", var path)] => new(ReadFile(path)?.TrimEnd('\r', '\n'), $"the file {path.Text}"),
        _ => throw value.CreateError(
            $"'{value.Name}' takes one value, {{env: NAME}} or {{file: PATH}}. Put a value that begins with {{ in quotes."),
    };

    /// <summary>Reads code, and rejects it if YAML's line folding has joined later lines to a line comment.</summary>
    private string ReadCode(YamlValue value, Comments comments)
    {
        var text = TextFile.WithLineFeeds(ReadTextOrFile(value));
        if (!value.IsMap
            && !StripCommentsAndSpace(text)
                .SequenceEqual(StripCommentsAndSpace(TextFile.WithLineFeeds(value.UnfoldedText))))
        {
            throw value.CreateError(
                $"YAML joins the lines of '{value.Name}', so that a comment hides the lines after it. Write '{value.Name}: |'.");
        }

        return text;

        IEnumerable<char> StripCommentsAndSpace(string code) =>
            comments.Blank(code).Where(character => !char.IsWhiteSpace(character));
    }

    /// <summary>
    /// Reads a schema or script, inline or from a file. Environment variables, which may hold secrets, are not allowed,
    /// because this text is printed and stored.
    /// </summary>
    private string ReadTextOrFile(YamlValue value)
    {
        if (!value.IsMap)
        {
            return value.Text;
        }

        if (value.Entries is not [("file", var path)])
        {
            throw value.CreateError(
                $"'{value.Name}' takes text or {{file: PATH}}. Put JSON in quotes, or on the lines below a |.");
        }

        return ReadFile(path) ?? throw path.CreateError($"The file {path.Text} does not exist.");
    }

    /// <returns>Null if there is no such file.</returns>
    private string? ReadFile(YamlValue path)
    {
        try
        {
            return TextFile.Read(Path.Combine(_folder, ReadName(path)));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or EncodingException)
        {
            throw path.CreateError($"The file {path.Text} cannot be read: {e.Message}");
        }
    }
}
