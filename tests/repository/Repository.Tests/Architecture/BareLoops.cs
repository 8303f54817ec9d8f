using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Milena.Repository.Tests.Architecture;

/// <summary>Finds loops that run in the background without <c>SupervisedLoop</c>.</summary>
/// <remarks>
/// Work runs in the background if it has a dedicated thread, or if its task is discarded or stored in a field or
/// property. The work counts as a loop if its method, or a method that it directly delegates to, waits repeatedly until
/// a condition is met. Awaiting the items of a list does not count.
/// </remarks>
public static class BareLoops
{
    /// <param name="sources">The files of one project.</param>
    /// <returns>The methods with such loops, as <c>Type.Method</c>.</returns>
    public static IEnumerable<string> FindIn(IEnumerable<string> sources)
    {
        var concurrent = sources.Where(source =>
            source.Contains("Task", StringComparison.Ordinal) || source.Contains("Thread", StringComparison.Ordinal));
        var project = CSharpCompilation.Create(
            "Project", concurrent.Select(source => CSharpSyntaxTree.ParseText(source)));
        return project.SyntaxTrees.SelectMany(file => file.GetRoot().DescendantNodes())
            .SelectMany(node => LoopsStartedBy(node, project)).Select(GetEnclosingMethodName).Distinct();
    }

    private static IEnumerable<SyntaxNode> LoopsStartedBy(SyntaxNode node, Compilation project) => node switch
    {
        ObjectCreationExpressionSyntax { Type: IdentifierNameSyntax { Identifier.Text: "Thread" }, ArgumentList.Arguments: [var body, ..] } =>
            FindLoops(body.Expression, project, blocks: true),
        InvocationExpressionSyntax call when IsBackgroundTask(call) => call.Expression.ToString() switch
        {
            var start when start.EndsWith("Task.Run", StringComparison.Ordinal)
                || start is "ServiceThreads.Run" or "ServiceThreads.Inherited.Run" =>
                FindLoops(call.ArgumentList.Arguments[0].Expression, project, blocks: false),
            "Task.Factory.StartNew" => FindLoops(call.ArgumentList.Arguments[0].Expression, project, blocks: true),
            _ => FindLoops(call, project, blocks: false),
        },
        MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax } asyncVoid
            when asyncVoid.Modifiers.Any(SyntaxKind.AsyncKeyword) =>
            FindLoops(asyncVoid, project, blocks: false),
        _ => [],
    };

    private static bool IsBackgroundTask(SyntaxNode task) => task.Parent switch
    {
        // By naming convention, a target that starts with '_' or a capital letter is a discard, field or property.
        AssignmentExpressionSyntax { Parent: not ReturnStatementSyntax } assignment =>
            assignment.Right == task && assignment.Left.ToString()[0] is '_' or (>= 'A' and <= 'Z'),
        EqualsValueClauseSyntax
        {
            Parent: PropertyDeclarationSyntax
            or VariableDeclaratorSyntax { Parent.Parent: FieldDeclarationSyntax }
        } => true,
        ConditionalExpressionSyntax or ParenthesizedExpressionSyntax or ExpressionElementSyntax
            or CollectionExpressionSyntax =>
            IsBackgroundTask(task.Parent),
        ArgumentSyntax { Parent.Parent: InvocationExpressionSyntax all }
            when all.Expression.ToString() == "Task.WhenAll" => IsBackgroundTask(all),
        _ => false,
    };

    /// <param name="blocks">
    /// Whether the work has a dedicated thread, so that a loop can block instead of awaiting.
    /// </param>
    private static IEnumerable<SyntaxNode> FindLoops(SyntaxNode work, Compilation project, bool blocks) => work switch
    {
        LambdaExpressionSyntax lambda => FindLoops(lambda.Body, project, blocks),
        MethodDeclarationSyntax method => FindLoops(
            method.Body ?? method.ExpressionBody?.Expression ?? (SyntaxNode)method.ReturnType, project, blocks),
        LocalFunctionStatementSyntax function =>
            FindLoops(function.Body ?? (SyntaxNode)function.ExpressionBody!.Expression, project, blocks),
        ConditionalExpressionSyntax either =>
            FindLoops(either.WhenTrue, project, blocks).Concat(FindLoops(either.WhenFalse, project, blocks)),
        AwaitExpressionSyntax awaiting => FindLoops(awaiting.Expression, project, blocks),
        InvocationExpressionSyntax call => FindLoops(call.Expression, project, blocks),
        IdentifierNameSyntax or MemberAccessExpressionSyntax =>
            MethodsNamedBy(work, project).SelectMany(method => FindLoops(method, project, blocks)),
        BlockSyntax body => body.DescendantNodes(
            node => node is not (LambdaExpressionSyntax or LocalFunctionStatementSyntax))
            .Where(node => IsLoop(node, blocks)),
        _ => [],
    };

    private static IEnumerable<SyntaxNode> MethodsNamedBy(SyntaxNode name, Compilation project)
    {
        var symbols = FindMembers(name, project);
        var functions = name.FirstAncestorOrSelf<MemberDeclarationSyntax>()!.DescendantNodes()
            .OfType<LocalFunctionStatementSyntax>()
            .Where(function => function.Identifier.Text == name.ToString());
        return symbols.SelectMany(symbol => symbol.DeclaringSyntaxReferences)
            .Select(declaration => declaration.GetSyntax())
            .Concat(functions)
            .Where(method => !method.Contains(name));
    }

    private static IEnumerable<ISymbol> FindMembers(SyntaxNode name, Compilation project)
    {
        // Binding is slow, and needed only for the members of other objects.
        if (name is IdentifierNameSyntax identifier)
        {
            return project.GetSymbolsWithName(identifier.Identifier.Text, SymbolFilter.Member)
                .Where(member => member.ContainingType.Name == GetEnclosingTypeName(identifier));
        }

        var memberName = ((MemberAccessExpressionSyntax)name).Name.Identifier.Text;
        if (!project.GetSymbolsWithName(memberName, SymbolFilter.Member).Any(MayWait))
        {
            return [];
        }

        // The project is compiled without its references, so overloads cannot be resolved. Return all candidates.
        return project.GetSemanticModel(name.SyntaxTree).GetMemberGroup(name);
    }

    /// <summary>Whether the member returns void or a task. Other methods are not background work.</summary>
    private static bool MayWait(ISymbol member) => member.DeclaringSyntaxReferences.Any(declaration =>
        declaration.GetSyntax() is MethodDeclarationSyntax method
        && (method.ReturnType.ToString() == "void"
            || method.ReturnType.ToString().Contains("Task", StringComparison.Ordinal)));

    private static string? GetEnclosingTypeName(SyntaxNode node) =>
        node.FirstAncestorOrSelf<TypeDeclarationSyntax>()?.Identifier.Text;

    private static bool IsLoop(SyntaxNode node, bool blocks) => node switch
    {
        CommonForEachStatementSyntax each => blocks || each.AwaitKeyword.IsKind(SyntaxKind.AwaitKeyword),
        WhileStatementSyntax or DoStatementSyntax or ForStatementSyntax { Condition: null }
            or ForStatementSyntax { Incrementors: [] } =>
            blocks || node.DescendantNodes().OfType<AwaitExpressionSyntax>().Any(),
        _ => false,
    };

    private static string GetEnclosingMethodName(SyntaxNode loop) =>
        $"{GetEnclosingTypeName(loop)}.{loop.FirstAncestorOrSelf<MethodDeclarationSyntax>()?.Identifier.Text ?? "ctor"}";
}
