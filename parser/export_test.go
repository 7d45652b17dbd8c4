package parser

var Leniencies = leniencies
