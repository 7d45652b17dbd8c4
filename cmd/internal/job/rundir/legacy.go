package rundir

import "focus/internal/resume/legacy"

// Legacy returns the behaviours of a run with this number of its [Rules]. earlierRewards and earlierEpisodes are the
// results of [File.EarlierRewards] and [File.EarlierEpisodes].
func Legacy(number int, earlierRewards, earlierEpisodes bool) legacy.Behaviors {
	var b legacy.Behaviors
	if number < RulesOfGames {
		b.GamesGetFinalTurn = true
		b.CloseIsTool = true
	}
	if number < RulesOfGetReward {
		b.StepRewardsOnly = true
		b.LoneReplyIsText = true
	}
	if number < RulesOfTaskPrompts {
		b.PlainTaskPrompts = true
	}
	if number < RulesOfDeclarations {
		b.RepeatedCallIDs = true
		b.UnlimitedObjects = true
		b.UncheckedContextSize = true
		b.NoSessionScope = true
		b.RowsAsJSON = true
		b.OtherLoopIsToolError = true
		b.UndeclaredGames = true
		b.NoAsyncClose = true
		b.ExitFailsTool = true
		b.ColumnsReplaceBound = true
		b.UntypedToolArguments = true
		b.WrappedMethodsAreNoTools = true
	}
	if earlierRewards {
		b.RewardsIgnoreHints = true
		b.RewardColumnsReplaceBound = true
		b.RewardKeysUnread = true
	}
	if number < RulesOfOneLoop {
		b.SegmentsUseMoves = true
		b.AppendedIsNoReply = true
		b.NoReserveForReply = true
		b.QuestionsRepeat = true
		b.QuestionsEndRows = true
		b.AlwaysFinalTurn = true
		b.UnscoredKeepLoss = true
		b.SearchSeesNoNotes = true
		b.NoReturnedAnswer = true
	}
	if number < RulesOfFusedArithmetic {
		b.UnfusedArithmetic = true
	}
	if number < RulesOfPlainLoops {
		b.FoldTakesLastTurn = true
		b.ObserversShapeRollouts = true
		b.PromptRequired = true
		b.FewerTasksAllowed = true
		b.JoinedOpening = true
		b.EnvReadsAnswerOnly = true
		b.RawArenaGames = true
		b.ArenaRewardAsGiven = true
		b.NoResponseTemplate = true
		b.UntaggedAnswerCounts = true
		b.ResetGetsAllColumns = true
		b.TuplesAsLists = true
		b.ArgsAsJSON = true
		b.CompactionByName = true
		b.ToolArgumentsClash = true
		b.DoneIsPlainBool = true
		b.SelfByName = true
		b.HintsAllOrNone = true
		b.UnrecordedQuestions = true
		b.StrayResultsStay = true
		b.GoBranchPointsIgnored = true
		b.KeptTurnsDelayTrigger = true
	}
	if number < RulesOfClosedLists {
		b.AnyValueConverts = true
		b.RunningScoresAddUp = true
		b.SchemasIsTool = true
		b.SourcesShareDraws = true
		b.HistoryLosesOpener = true
		b.NullReplacesDefault = true
		b.NotesRequestCutEvenly = true
		b.MaskingEndsPlan = true
		b.FailedLeaveWeight = true
		b.LastResultsAreTurn = true
	}
	if earlierEpisodes {
		b.NotesAreLastReply = true
		b.EstimatorGetsJSON = true
		b.ObserversCount = true
	}
	return b
}
