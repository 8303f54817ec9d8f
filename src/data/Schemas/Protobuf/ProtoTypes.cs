namespace Milena.Schemas;

/// <summary>
/// A message or enum with its full name. <c>File</c>, <c>Message</c> and <c>Enum</c> are null for a type from an opaque
/// package: a built-in package whose definitions are not loaded.
/// </summary>
internal sealed record ProtoType(string FullName, ProtoFile? File, ProtoMessage? Message = null, ProtoEnum? Enum = null)
{
    /// <summary>The name without the package.</summary>
    public string LocalName => File?.Package is { } package ? FullName[(package.Length + 1)..] : FullName;

    public bool IsMapEntry =>
        Message?.Options.Any(option => option.Name == "map_entry" && option.Value.Word == "true") ?? false;
}

/// <summary>
/// The types that a <c>.proto</c> file can name: its own, those of its imports, and those that come with Protobuf.
/// </summary>
internal sealed class ProtoTypes
{
    public static readonly IReadOnlySet<string> Scalars = new HashSet<string>
    {
        "double", "float", "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32",
        "sfixed64",
        "bool", "string", "bytes",
    };

    // Files that are built into every registry and need no reference. Their content is not needed here, so any name in
    // their packages is accepted.
    private static readonly (string Folder, string Package)[] OpaquePackages =
        [("google/type/", "google.type."), ("confluent/", "confluent.")];

    private readonly Dictionary<string, ProtoType> _types = [];
    private readonly Dictionary<ProtoMessage, ProtoType> _messages = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<string> _extensions = [];
    private readonly HashSet<string> _importedOpaquePackages = [];
    private readonly ProtoFile _file;

    public ProtoTypes(ProtoFile file, IReadOnlyDictionary<string, ProtoFile> references, bool isStrict)
    {
        _file = file;
        RegisterTypes(file, file.Content, file.Package);
        foreach (var referenced in references.Values)
        {
            RegisterTypes(referenced, referenced.Content, referenced.Package);
        }

        ResolveImports(references, isStrict);
        if (isStrict)
        {
            new ProtoChecks(file, this).Check();
        }
    }

    private void ResolveImports(IReadOnlyDictionary<string, ProtoFile> references, bool isStrict)
    {
        var allFiles = references.Values.Append(_file);
        var imports = allFiles.SelectMany(file => file.Imports).Select(import => import.File).Distinct().ToList();
        // A reference may be named after its message instead of its file, so it could satisfy any import. In that case,
        // allow unmatched imports: ProtoChecks still reports any type that is really missing.
        var hasReferenceByOtherName = references.Keys.Except(imports).Any();
        foreach (var import in imports.Where(name => !references.ContainsKey(name)))
        {
            if (ProtoDescriptors.FindWellKnownFile(import) is { } wellKnown)
            {
                RegisterTypes(wellKnown, wellKnown.Content, wellKnown.Package);
            }
            else if (FindOpaquePackage(import) is { } package)
            {
                _importedOpaquePackages.Add(package);
            }
            else if (isStrict && !hasReferenceByOtherName)
            {
                throw new InvalidSchemaException($"The imported file '{import}' is none of the references.");
            }
        }
    }

    private static string? FindOpaquePackage(string import) =>
        OpaquePackages.FirstOrDefault(opaque => import.StartsWith(opaque.Folder, StringComparison.Ordinal)).Package;

    /// <summary>Finds a type as Protobuf does: first in the scope, then in each enclosing scope.</summary>
    /// <param name="scope">The full name of the message in which the name is used, or the package.</param>
    public ProtoType? Find(string name, string? scope)
    {
        if (name.StartsWith('.'))
        {
            return FindByFullName(name[1..]);
        }

        for (var current = scope ?? ""; current.Length > 0; current = GetEnclosingScope(current))
        {
            if (FindByFullName($"{current}.{name}") is { } type)
            {
                return type;
            }
        }

        return FindByFullName(name);
    }

    /// <summary>
    /// The full name of an extension field, such as a custom option; the name itself if it is unknown.
    /// </summary>
    public string FindExtension(string name, string? scope)
    {
        for (var current = scope ?? ""; current.Length > 0; current = GetEnclosingScope(current))
        {
            if (_extensions.Contains($"{current}.{name}"))
            {
                return $"{current}.{name}";
            }
        }

        return name.TrimStart('.');
    }

    /// <param name="message">A message of this file or of an imported file.</param>
    public ProtoType GetMessageType(ProtoMessage message) => _messages[message];

    public static string QualifyName(string? scope, string name) =>
        string.IsNullOrEmpty(scope) ? name : $"{scope}.{name}";

    public bool IsDeclaredInThisFile(ProtoType type) => type.File == _file;

    private static string GetEnclosingScope(string scope) => scope[..Math.Max(0, scope.LastIndexOf('.'))];

    private ProtoType? FindByFullName(string name)
    {
        if (_types.TryGetValue(name, out var type))
        {
            return type;
        }

        var isOpaque = _importedOpaquePackages.Any(package => name.StartsWith(package, StringComparison.Ordinal));
        return isOpaque ? new ProtoType(name, File: null) : null;
    }

    private void RegisterTypes(ProtoFile file, ProtoMessage owner, string? scope)
    {
        foreach (var message in owner.MessagesAndGroups)
        {
            var name = QualifyName(scope, message.Name);
            var type = new ProtoType(name, file, Message: message);
            _types.TryAdd(name, type);
            _messages[message] = type;
            RegisterTypes(file, message, name);
        }

        _extensions.UnionWith(
            owner.Extends.SelectMany(extend => extend.Fields).Select(field => QualifyName(scope, field.Name)));
        foreach (var enumType in owner.Enums)
        {
            var name = QualifyName(scope, enumType.Name);
            _types.TryAdd(name, new ProtoType(name, file, Enum: enumType));
        }
    }
}
