using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Milena.Repository.Tests.PublicApi;

/// <summary>Lists the externally visible API of an assembly, ignoring attributes and nullability.</summary>
internal static class ApiReader
{
    private static readonly SymbolDisplayFormat NameFormat = new(
        typeQualificationStyle: SymbolDisplayTypeQualificationStyle.NameAndContainingTypesAndNamespaces,
        genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters,
        miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes);

    private static readonly SymbolDisplayFormat DeclarationFormat = NameFormat
        .AddGenericsOptions(
            SymbolDisplayGenericsOptions.IncludeTypeConstraints | SymbolDisplayGenericsOptions.IncludeVariance)
        .AddKindOptions(SymbolDisplayKindOptions.IncludeTypeKeyword | SymbolDisplayKindOptions.IncludeMemberKeyword)
        .AddMemberOptions(SymbolDisplayMemberOptions.IncludeType | SymbolDisplayMemberOptions.IncludeRef)
        .AddMemberOptions(SymbolDisplayMemberOptions.IncludeParameters)
        .AddParameterOptions(SymbolDisplayParameterOptions.IncludeType | SymbolDisplayParameterOptions.IncludeName)
        .AddParameterOptions(
            SymbolDisplayParameterOptions.IncludeModifiers | SymbolDisplayParameterOptions.IncludeExtensionThis);

    private static readonly SymbolDisplayFormat OverloadFormat = new(
        genericsOptions: SymbolDisplayGenericsOptions.IncludeTypeParameters,
        memberOptions: SymbolDisplayMemberOptions.IncludeParameters,
        parameterOptions: SymbolDisplayParameterOptions.IncludeType | SymbolDisplayParameterOptions.IncludeModifiers,
        miscellaneousOptions: SymbolDisplayMiscellaneousOptions.UseSpecialTypes);

    /// <summary>
    /// The base class library. Types of other libraries are known only by their names, which is enough.
    /// </summary>
    public static IReadOnlyList<MetadataReference> CoreLibraries { get; } =
    [
        MetadataReference.CreateFromFile(typeof(object).Assembly.Location),
        MetadataReference.CreateFromFile(System.Reflection.Assembly.Load("System.Runtime").Location),
    ];

    public static List<ApiFact> ReadFacts(Compilation compilation, MetadataReference reference)
    {
        var assembly = (IAssemblySymbol)compilation.GetAssemblyOrModuleSymbol(reference)!;
        var facts = new List<ApiFact>();
        foreach (var type in FindVisibleTypes(assembly.GlobalNamespace))
        {
            var name = type.ToDisplayString(NameFormat);
            var members = type.GetMembers().Concat(FindAbstractMethods(type)).Where(IsListedMember).ToList();
            var declarations = members.Select(DescribeMember).Distinct().Order(StringComparer.Ordinal);
            var defaults = members.OfType<IMethodSymbol>()
                .SelectMany(DescribeDefaults)
                .Distinct()
                .Order(StringComparer.Ordinal);
            facts.AddRange(
                DescribeType(type).Concat(declarations).Concat(defaults).Select(text => new ApiFact(name, text)));
        }

        return facts;
    }

    private static List<INamedTypeSymbol> FindVisibleTypes(INamespaceOrTypeSymbol container)
    {
        var types = new List<INamedTypeSymbol>();
        foreach (var member in container.GetMembers().OfType<INamespaceOrTypeSymbol>().Where(IsVisible))
        {
            // An extension block is listed by the static methods that implement it.
            if (member is INamedTypeSymbol { IsExtension: false } type)
            {
                types.Add(type);
            }

            types.AddRange(FindVisibleTypes(member));
        }

        return types;
    }

    /// <summary>Returns the methods that a derived type must implement, including inherited abstract methods.</summary>
    private static List<IMethodSymbol> FindAbstractMethods(INamedTypeSymbol? type)
    {
        if (type is null || !type.IsAbstract)
        {
            return [];
        }

        var declared = type.GetMembers().OfType<IMethodSymbol>().ToList();
        var methods = FindAbstractMethods(type.BaseType);
        methods.RemoveAll(
            inherited =>
                declared.Exists(method => SymbolEqualityComparer.Default.Equals(method.OverriddenMethod, inherited)));
        methods.AddRange(declared.Where(method => method.IsAbstract));
        return methods;
    }

    /// <summary>A user cannot implement an abstract member that is hidden from other assemblies.</summary>
    private static bool CanBeInherited(INamedTypeSymbol type)
    {
        var isOpen = type.TypeKind == TypeKind.Interface
            || (!type.IsSealed && type.InstanceConstructors.Any(IsVisible));
        return isOpen && FindAbstractMethods(type).TrueForAll(IsVisible);
    }

    private static bool IsVisible(ISymbol symbol) => symbol.DeclaredAccessibility
        is Accessibility.Public or Accessibility.Protected or Accessibility.ProtectedOrInternal;

    /// <summary>Properties and events are listed by their accessors, so that a new setter is an addition.</summary>
    private static bool IsListedMember(ISymbol member) =>
        member is IMethodSymbol or IFieldSymbol && IsVisible(member) && !IsImplied(member);

    /// <summary>Whether the member is implied by the type's declaration, such as a record's clone method.</summary>
    private static bool IsImplied(ISymbol member)
    {
        var type = member.ContainingType;
        return member.Name switch
        {
            ".ctor" => type.TypeKind is TypeKind.Enum or TypeKind.Delegate,
            "BeginInvoke" or "EndInvoke" => type.TypeKind == TypeKind.Delegate,
            "<Clone>$" or "get_EqualityContract" or "PrintMembers" => type.IsRecord,
            "ToString" or "GetHashCode" or "Equals" => member.IsOverride && !member.IsSealed && !member.IsAbstract,
            _ => false,
        };
    }

    private static IEnumerable<string> DescribeType(INamedTypeSymbol type)
    {
        yield return DescribeModifiers(type) + type.ToDisplayString(DeclarationFormat);
        if (type.EnumUnderlyingType is { } underlying)
        {
            yield return $": {underlying.ToDisplayString(NameFormat)}";
            yield break;
        }

        if (CanBeInherited(type))
        {
            yield return ApiFact.Inheritable;
        }

        for (var parent = type.BaseType; parent is { SpecialType: SpecialType.None }; parent = parent.BaseType)
        {
            yield return $": {parent.ToDisplayString(NameFormat)}";
        }

        var interfaces = type.AllInterfaces.Where(contract => contract is IErrorTypeSymbol || IsVisible(contract));
        foreach (var name in interfaces.Select(contract => contract.ToDisplayString(NameFormat))
            .Order(StringComparer.Ordinal))
        {
            yield return $": {name}";
        }
    }

    private static string DescribeMember(ISymbol member)
    {
        if (member is IFieldSymbol { ContainingType.TypeKind: TypeKind.Enum } constant)
        {
            return FormattableString.Invariant($"{constant.Name} = {constant.ConstantValue}");
        }

        if (member is IMethodSymbol { AssociatedSymbol: { } property } accessor)
        {
            var keyword = accessor.IsInitOnly ? "init" : accessor.Name.Split('_')[0];
            return $"{DescribeModifiers(accessor)}{property.ToDisplayString(DeclarationFormat)} {{ {keyword}; }}";
        }

        var declaration = DescribeModifiers(member) + member.ToDisplayString(DeclarationFormat);
        return member is IFieldSymbol { IsConst: true } field
            ? $"{declaration} = {FormatValue(field.ConstantValue)}"
            : declaration;
    }

    /// <summary>Each default is a fact of its own, so that making a parameter optional is an addition.</summary>
    private static IEnumerable<string> DescribeDefaults(IMethodSymbol method)
    {
        foreach (var parameter in method.Parameters.Where(parameter => parameter.IsOptional))
        {
            var value = parameter.HasExplicitDefaultValue ? parameter.ExplicitDefaultValue : null;
            yield return $"optional in {method.ToDisplayString(OverloadFormat)}: {parameter.Name} = {FormatValue(value)}";
        }
    }

    private static string? FormatValue(object? value) =>
        value is null
            ? "default"
            : SymbolDisplay.FormatPrimitive(value, quoteStrings: true, useHexadecimalNumbers: false);

    /// <remarks>Roslyn's own display omits the modifiers of types, and of the members of interfaces.</remarks>
    private static string DescribeModifiers(ISymbol symbol)
    {
        (string Word, bool Applies)[] modifiers =
        [
            ("protected", symbol.DeclaredAccessibility != Accessibility.Public),
            ("static", symbol.IsStatic),
            ("abstract", symbol.IsAbstract && symbol is not ITypeSymbol { TypeKind: TypeKind.Interface }),
            ("virtual", symbol.IsVirtual),
            ("sealed", symbol.IsSealed && symbol.IsOverride),
            ("override", symbol.IsOverride),
            ("const", symbol is IFieldSymbol { IsConst: true }),
            ("readonly", symbol is IFieldSymbol { IsReadOnly: true }),
            ("required", symbol is IFieldSymbol { IsRequired: true }),
            ("required", symbol is IMethodSymbol { AssociatedSymbol: IPropertySymbol { IsRequired: true } }),
        ];
        return string.Concat(modifiers.Where(modifier => modifier.Applies).Select(modifier => $"{modifier.Word} "));
    }
}
