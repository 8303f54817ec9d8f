using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Milena.Support;

namespace Milena.Repository.Tests.Architecture;

/// <summary>
/// The compiler demands a comment on each public member that users of a package see, but accepts one without a summary.
/// </summary>
public sealed class DocumentationTests
{
    [Fact]
    public void Each_documented_public_member_of_a_package_has_a_summary()
    {
        var documented = SourceProject.All
            .Where(project =>
                File.Exists(
                    Path.Combine(
                        project.Folder,
                        "bin",
                        Checkout.Configuration,
                        "net11.0",
                        $"{project.Namespace}.xml"))).ToList();
        Assert.Contains(SourceProject.Named("Client"), documented);
        var withoutSummary = documented.SelectMany(project => project.Sources)
            .SelectMany(file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file).GetRoot()
                .DescendantNodes(
                    node => node is not MemberDeclarationSyntax or BaseNamespaceDeclarationSyntax
                        || IsPublicType(node)))
            .OfType<MemberDeclarationSyntax>()
            .Where(member => IsPublic(member) && LacksSummary(member.GetLeadingTrivia().ToFullString()))
            .Select(member => member.GetLocation().GetLineSpan().ToString()).ToList();
        Assert.True(
            withoutSummary.Count == 0, $"These members have no <summary>:\n{string.Join('\n', withoutSummary)}");
    }

    private static bool IsPublicType(SyntaxNode node) => node is BaseTypeDeclarationSyntax type && IsPublic(type);

    private static bool IsPublic(MemberDeclarationSyntax member)
    {
        if (member.Modifiers.Any(SyntaxKind.PrivateKeyword) || member.Modifiers.Any(SyntaxKind.InternalKeyword))
        {
            return false;
        }

        return member.Modifiers.Any(SyntaxKind.PublicKeyword)
            || member.Modifiers.Any(SyntaxKind.ProtectedKeyword)
            || member.Parent is InterfaceDeclarationSyntax or EnumDeclarationSyntax;
    }

    /// <remarks>Additional parts of a partial type use a <c>content</c> tag instead.</remarks>
    private static bool LacksSummary(string comment) => comment.Contains("///", StringComparison.Ordinal)
        && !((string[])["<summary>", "<inheritdoc", "<content>"])
            .Any(tag => comment.Contains(tag, StringComparison.Ordinal));
}
