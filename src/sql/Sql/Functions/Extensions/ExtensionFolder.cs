using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Milena.Sql.Api;

namespace Milena.Sql.Functions.Extensions;

/// <summary>Loads user-defined functions from the assemblies in a folder and its direct subfolders.</summary>
internal static class ExtensionFolder
{
    /// <summary>The default folder for extensions: beside the program, as in ksqlDB.</summary>
    public static string Default => Path.Combine(AppContext.BaseDirectory, "ext");

    /// <summary>
    /// Adds the functions in a folder to a catalog. An unusable function is reported and skipped; it is never fatal.
    /// </summary>
    /// <param name="report">
    /// Receives a message for each assembly and each problem. The flag is true for a problem.
    /// </param>
    public static FunctionCatalog Add(FunctionCatalog catalog, string folder, Action<string, bool> report)
    {
        if (folder == Default && !Directory.Exists(folder))
        {
            return catalog;
        }

        try
        {
            var folders = Directory.EnumerateDirectories(folder).Order(StringComparer.Ordinal).Prepend(folder);
            var files = folders.SelectMany(FindExtensionAssemblies).ToList();
            return files.Aggregate(catalog, (currentCatalog, file) => AddAssembly(currentCatalog, file, report));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            report($"The folder {folder} with functions for SQL cannot be read: {e.Message}", true);
            return catalog;
        }
    }

    private static IEnumerable<string> FindExtensionAssemblies(string folder) =>
        Directory.EnumerateFiles(folder, "*.dll").Order(StringComparer.Ordinal).Where(ReferencesApi);

    private static FunctionCatalog AddAssembly(FunctionCatalog catalog, string file, Action<string, bool> report)
    {
        try
        {
            var assembly = new ExtensionContext(Path.GetFullPath(file)).LoadFromAssemblyPath(Path.GetFullPath(file));
            var origin = ReadOrigin(assembly, file);
            var functions = new Dictionary<string, FunctionCatalog.Definition>();
            var aggregates = new Dictionary<string, AggregateDefinition>();
            foreach (var (member, attribute) in FindAnnotatedMembers(assembly))
            {
                var name = attribute.Name.ToUpperInvariant();
                try
                {
                    var isNameOfOtherKind = member is Type ? functions.ContainsKey(name) : aggregates.ContainsKey(name);
                    if (catalog.Has(name) || isNameOfOtherKind)
                    {
                        throw new NotSupportedException("there is another function of its name");
                    }

                    if (member is Type type)
                    {
                        AddAggregateOverload(aggregates, name, type, attribute, origin);
                    }
                    else
                    {
                        AddFunctionOverload(functions, name, (MethodInfo)member, attribute, origin);
                    }
                }
                catch (Exception e) when (e is NotSupportedException or TypeLoadException or IOException)
                {
                    var separator = member is Type ? "" : ".";
                    var memberName = $"{member.DeclaringType?.FullName}{separator}{member.Name}";
                    report($"{memberName} of {file} cannot be the function {name}: {e.Message}", true);
                }
            }

            if (functions.Count + aggregates.Count > 0)
            {
                var names = functions.Keys.Concat(aggregates.Keys).Order(StringComparer.Ordinal);
                report($"Functions for SQL from {file}: {string.Join(", ", names)}", false);
            }

            return catalog.With(functions.Values, aggregates.Values);
        }
        catch (Exception e)
            when (e is IOException or BadImageFormatException or TypeLoadException or ReflectionTypeLoadException
                or CustomAttributeFormatException)
        {
            report($"The functions of {file} cannot be loaded: {e.Message}", true);
            return catalog;
        }
    }

    private static FunctionOrigin ReadOrigin(Assembly assembly, string file)
    {
        var author = assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company;
        var informational = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>();
        // Build metadata follows the plus sign.
        var version = informational?.InformationalVersion.Split('+')[0] ?? assembly.GetName().Version?.ToString(3);
        return new FunctionOrigin(author ?? "", version ?? "", file);
    }

    private static void AddAggregateOverload(
        Dictionary<string, AggregateDefinition> aggregates,
        string name,
        Type type,
        SqlFunctionAttribute attribute,
        FunctionOrigin origin)
    {
        var overload = AggregateReader.Read(type);
        if (aggregates.TryGetValue(name, out var existing))
        {
            aggregates[name] = existing with { Forms = [.. existing.Forms, overload] };
            return;
        }

        aggregates[name] = new AggregateDefinition(name, attribute.Description, [overload])
        {
            Category = attribute.Category,
            Origin = origin,
        };
    }

    private static void AddFunctionOverload(
        Dictionary<string, FunctionCatalog.Definition> functions,
        string name,
        MethodInfo method,
        SqlFunctionAttribute attribute,
        FunctionOrigin origin)
    {
        var kind = attribute.MakesRows ? FunctionKind.Table : FunctionKind.Scalar;
        var existing = functions.GetValueOrDefault(name)
            ?? new FunctionCatalog.Definition(name, attribute.Description, kind, attribute.Category)
            {
                Origin = origin,
            };
        if (existing.Kind != kind)
        {
            throw new NotSupportedException("its other forms differ in MakesRows");
        }

        var (signature, call) = FunctionReader.Read(method, attribute);
        functions[name] = existing.Form(signature, call, takesNull: true);
    }

    private static IEnumerable<(MemberInfo Member, SqlFunctionAttribute Function)> FindAnnotatedMembers(
        Assembly assembly) =>
        from type in assembly.GetExportedTypes()
        from member in type.GetMethods(
            BindingFlags.Public | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Prepend<MemberInfo>(type)
        let function = member.GetCustomAttribute<SqlFunctionAttribute>(inherit: false)
        where function is not null
        select (member, function);

    /// <summary>
    /// Whether an assembly references <c>Milena.Sql.Api</c>. Only its metadata is read, because an assembly without
    /// that reference is just a dependency and need not be loaded here.
    /// </summary>
    private static bool ReferencesApi(string file)
    {
        try
        {
            using var stream = File.OpenRead(file);
            using var assembly = new PEReader(stream);
            if (!assembly.HasMetadata)
            {
                return false;
            }

            var metadata = assembly.GetMetadataReader();
            return metadata.AssemblyReferences.Any(reference =>
                metadata.StringComparer.Equals(
                    metadata.GetAssemblyReference(reference).Name, ExtensionContext.Api.GetName().Name!));
        }
        catch (BadImageFormatException)
        {
            // A native library.
            return false;
        }
    }
}
